import { allCells, isTypical, testCells } from "./table.ts";

const events = [
  "a deploy with a long job",
  "a deploy by signal",
  "a role is missing for 5 s",
  "the token file is renewed late",
  "dead letters are refused while every order fails",
  "the database is down",
];

testCells(allCells.filter((cell) => isTypical(cell) && events.includes(cell.event.name)));
