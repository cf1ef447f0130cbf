import { sampleOf, shardOf } from "../../support/tables.ts";
import { allCells, isBasic, isTypical, testCells } from "./table.ts";

const atypicalCells = allCells.filter((cell) => !isTypical(cell));

testCells(shardOf(allCells.filter((cell) => isTypical(cell) && !isBasic(cell))));
testCells(shardOf(sampleOf(atypicalCells, ["replicas", "type"])));
