import { cellsCovering } from "../../support/tables.ts";
import { allCells, testCells } from "./table.ts";

const cells = allCells();
/** A single message does not show whether its topic is reliable. */
const firstMessages = cells.filter(
  ({ dispatch, type, earlier, backlog }) => dispatch === "non-reliable" && type === "shared" && earlier + backlog === 1,
);
const backlogs = cells.filter(({ backlog }) => backlog > 1);

testCells(cellsCovering(firstMessages, ["disturbance"]));
testCells(cellsCovering(backlogs, ["disturbance", "dispatch"], ["path", "dispatch"], ["type", "dispatch"]));
