import { expect } from "vitest";
import { scenario } from "../../simulation/harness/scenario.ts";
import { crossProduct, type Dimensions, labelOf, rowsOf } from "../../support/tables.ts";
import { type Cell, disturbances } from "./disturbances.ts";
import { paths } from "./paths.ts";
import { laterCount, promises } from "./promises.ts";
import { deniedCalls, Trial } from "./trial.ts";

const dimensions: Dimensions<Cell> = {
  disturbance: rowsOf(disturbances),
  path: rowsOf(paths),
  dispatch: ["reliable", "non-reliable"],
  type: ["shared", "exclusive", "failover", "key-shared"],
  token: Object.keys(deniedCalls) as Cell["token"][],
  partitions: [0, 2],
  earlier: [0, 1, 5],
  // The larger one exceeds the window.
  backlog: [1, 12],
};

export function allCells(): Cell[] {
  return crossProduct(dimensions).filter((cell) => cell.disturbance.appliesTo?.(cell) ?? true);
}

/** Defines one test per cell, which checks every promise that applies. */
export function testCells(cells: readonly Cell[]): void {
  for (const cell of cells) {
    const { disturbance, partitions, earlier, backlog, ...rest } = cell;
    const counts = `${partitions} partitions, ${earlier} earlier, ${backlog} unhandled`;
    scenario(`${disturbance.name}: ${Object.values(rest).map(labelOf).join(", ")}, ${counts}`, async (sim) => {
      const trial = await Trial.create(sim, cell);
      const first = await trial.startReplica(disturbance);
      await trial.publish(earlier);
      await disturbance.run(trial, first);
      await trial.publish(laterCount, 600);
      await trial.settle();
      await Promise.all(trial.replicas.map(({ consumer }) => consumer.close()));
      await sim.sleep(100);
      const broken = brokenPromises(cell, trial);
      expect(broken, broken.join("\n")).toEqual([]);
    });
  }
}

function brokenPromises(cell: Cell, trial: Trial): string[] {
  const due = rowsOf(promises).filter(({ appliesTo }) => appliesTo?.(cell) ?? true);
  return due.flatMap(({ name, check }) => {
    try {
      check(trial);
      return [];
    } catch (error) {
      return `${name}: ${(error as Error).message}`;
    }
  });
}
