import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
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

test.each(exemptions.map(({ manual }) => manual))("%s states the exemption: %s", (page, quote) => {
  const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), "utf8");
  expect(text.replace(/\s+/g, " ")).toContain(quote);
});
