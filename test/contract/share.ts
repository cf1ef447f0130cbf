import process from "node:process";
import type { Parameters } from "../support/runner/suites.ts";
import type { Case } from "./fixture.ts";

/** The cases of one run, if several similar runs divide them. `ALL_CELLS=1` selects all. */
export function shareOf(cases: readonly Case[], { share: [index, count] = [0, 1] }: Parameters): readonly Case[] {
  return process.env["ALL_CELLS"] ? cases : cases.filter((_, position) => position % count === index);
}
