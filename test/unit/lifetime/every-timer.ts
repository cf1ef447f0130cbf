import process from "node:process";
import { afterEach, beforeEach, expect, vi } from "vitest";
import { seeded } from "../support/random.ts";
import { type VirtualTime, virtualTime } from "../support/virtual-time.ts";
import type { Scenario } from "./programs.ts";
import { type Act, type Moment, run } from "./walk.ts";

/** Set `SEEDS=100` to cover more injection points. */
export const seeds: number = Number(process.env["SEEDS"] ?? 3);
/** Length of the longest promise chain that a timer triggers. */
const maxPromises = 30;

/**
 * Installs virtual time and fails the test on uncaught errors. Returns a function that runs the scenario repeatedly,
 * injecting `act` a random number of microtasks after each timer in turn, until the scenario ends before the injection.
 * That function resolves with the number of runs, and its `first` varies the random sequence per act. With `stride`,
 * only every nth timer is used, starting at an offset that depends on the seed.
 */
export function everyTimer(stride = 1): (scenario: Scenario, act: Act, first: number) => Promise<number> {
  let time: VirtualTime;
  const unhandled: unknown[] = [];
  const note = (reason: unknown) => unhandled.push(reason);

  beforeEach(() => {
    time = virtualTime();
    process.on("unhandledRejection", note);
    process.on("uncaughtException", note);
  });

  afterEach(() => {
    process.off("unhandledRejection", note);
    process.off("uncaughtException", note);
    vi.useRealTimers();
    expect(unhandled.splice(0)).toEqual([]);
  });

  return async (scenario, act, first) => {
    let runs = 0;
    for (let seed = 1; seed <= seeds; seed++) {
      const random = seeded(100 * first + seed);
      for (let timers = random.below(stride), acted = true; acted; timers += stride) {
        // Favor small counts: few timers trigger long promise chains.
        const moment: Moment = { timers, promises: random.below(1 + random.below(maxPromises)) };
        try {
          acted = await run(scenario, act, moment, time);
          expect(unhandled.splice(0)).toEqual([]);
          runs++;
        } catch (error) {
          const when = `after ${moment.timers} timers and ${moment.promises} promises`;
          throw new Error(`${when}: ${(error as Error).message}`, { cause: error });
        }
      }
    }
    return runs;
  };
}
