import process from "node:process";
import { describe, test } from "vitest";
import { openCell } from "./cell.ts";
import type { Environment } from "./environments.ts";
import { isExempt } from "./exemptions.ts";
import { paths } from "./paths.ts";
import { promises } from "./promises.ts";

/** Each path, as its first call and as a later one. */
const columns = Object.entries(paths).flatMap(([pathName, { isNeverFirst }]) =>
  (isNeverFirst ? [false] : [true, false]).map((isFirstCall) => ({ pathName, isFirstCall })),
);

/** Selects every `step`th cell of a row, starting one cell later in each row. `ALL_CELLS=1` selects all. */
export interface Sample {
  readonly step: number;
  readonly offset: number;
}

/** Defines a test for each selected pair of promise and path. */
export function testTable({ name, run, omits, emphasizes, hasRealSockets }: Environment, sample: Sample): void {
  const step = process.env["ALL_CELLS"] ? 1 : sample.step;
  describe(name, { concurrent: hasRealSockets === true }, () => {
    for (const [row, { title, check, requires = [], options = {}, paddingBytes }] of promises.entries()) {
      const cells = columns
        .filter(({ pathName }) => !requires.some((clause) => isExempt(pathName, clause)))
        .map((cell) => ({ ...cell, title: `a ${cell.isFirstCall ? "first" : "later"} ${cell.pathName} ${title}` }))
        .filter((cell) => !omits?.test(cell.title))
        .filter(
          (cell, index, { length }) =>
            emphasizes?.test(cell.title) || index % step === (row + sample.offset) % Math.min(step, length),
        );
      for (const cell of cells) {
        test(cell.title, () =>
          run(options, async (world) => {
            const opened = await openCell(world, { ...cell, paddingBytes });
            await check(opened);
            await opened.danube.close({ timeoutMs: 0 });
          }),
        );
      }
    }
  });
}
