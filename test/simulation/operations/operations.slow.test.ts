import { sampleOf } from "../../support/tables.ts";
import { allCells, isBasic, isTypical, testCells } from "./table.ts";

const atypicalCells = allCells.filter((cell) => !isTypical(cell));

testCells(allCells.filter((cell) => isTypical(cell) && !isBasic(cell)));
testCells(sampleOf(atypicalCells, ["replicas", "type", "hasAdmin", "generation"]));
