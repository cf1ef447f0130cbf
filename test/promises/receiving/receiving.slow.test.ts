import process from "node:process";
import { cellsCovering, shardOf } from "../../support/tables.ts";
import { allCells, testCells } from "./table.ts";

const cells = allCells();
// Without a standby, a failover subscription behaves like an exclusive one.
const distinctCells = cells.filter(
  ({ type, disturbance }) => type !== "failover" || ["takeover", "standby under traffic"].includes(disturbance.name),
);
const sample = cellsCovering(
  distinctCells,
  ["disturbance", "dispatch", "path"],
  ["disturbance", "dispatch", "type"],
  ["disturbance", "dispatch", "token"],
  ["disturbance", "dispatch", "earlier", "backlog"],
  ["dispatch", "type", "path"],
);

testCells(shardOf(process.env["ALL_CELLS"] ? cells : sample));
