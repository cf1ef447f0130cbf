// Runs the inputs of one target in a worker thread, which can be terminated and has a separate heap limit.
import { parentPort, workerData } from "node:worker_threads";
import { seeded } from "../../support/random.ts";
import type { FuzzJob, FuzzResult } from "./fuzz.ts";
import { type Target, targets } from "./targets.ts";

const { target, first, inputs, seconds, current } = workerData as FuzzJob & { current: Uint32Array };
// Loaded on demand, because the validation libraries take a good part of the heap.
const run =
  target === "costly"
    ? (await import("./costly/index.ts")).runCostlyInput
    : (seed: number) => (targets[target] as Target)(seeded(seed));
const end = performance.now() + seconds * 1_000;
const result: FuzzResult = { inputs: 0, accepted: 0, slowestMs: 0 };

for (let start = performance.now(); result.inputs < inputs && start < end; start = performance.now()) {
  const seed = first + result.inputs++;
  Atomics.store(current, 0, seed);
  result.accepted += Number(await run(seed));
  result.slowestMs = Math.max(result.slowestMs, Math.round(performance.now() - start));
}
parentPort?.postMessage(result);
