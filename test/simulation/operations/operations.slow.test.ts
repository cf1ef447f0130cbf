import process from "node:process";
import { cellsCovering } from "../../support/tables.ts";
import { allCells, isTypical, testCells } from "./table.ts";

const sample = cellsCovering(
  allCells.filter((cell) => !isTypical(cell)),
  ["replicas", "type", "hasAdmin", "generation"],
);

testCells(process.env["ALL_CELLS"] ? allCells : [...allCells.filter(isTypical), ...sample]);
