import { allCells, isBasic, testCells } from "./table.ts";

testCells(allCells.filter(isBasic));
