import { expect, test } from "vitest";
import { hasSection } from "../../support/doc-blocks.ts";
import { cellsCovering } from "../../support/tables.ts";
import { exemptions } from "./exemptions.ts";
import { allCells, testCells } from "./table.ts";

const cells = allCells();
/** A single message does not show whether its topic is reliable. */
const firstMessages = cells.filter(
  ({ dispatch, type, earlier, backlog }) => dispatch === "non-reliable" && type === "shared" && earlier + backlog === 1,
);
const backlogs = cells.filter(({ backlog }) => backlog > 1);

testCells(cellsCovering(firstMessages, ["disturbance"]));
testCells(
  cellsCovering(backlogs, ["disturbance", "dispatch"], ["path", "dispatch"], ["type", "dispatch", "generation"]),
);

test("each exemption cites a section of the manual", () => {
  expect(exemptions.map(({ manual }) => manual).filter((link) => !hasSection(link))).toEqual([]);
});
