import process from "node:process";
import { cellsCovering, shardOf } from "../../support/tables.ts";
import { allCells, testCells } from "./table.ts";

const cells = allCells();
// A failover subscription differs from an exclusive one only on the wire.
const distinctCells = cells.filter(({ type }) => type !== "failover");
const sample = cellsCovering(
  distinctCells,
  ["disturbance", "dispatch", "path"],
  ["disturbance", "dispatch", "type"],
  ["disturbance", "dispatch", "token"],
  ["disturbance", "dispatch", "earlier", "backlog"],
  ["dispatch", "type", "path"],
);

testCells(shardOf(process.env["ALL_CELLS"] ? cells : sample));
