import process from "node:process";
import type { Measurement } from "../row.ts";
import type { Workload } from "./workloads.ts";

/** Measures a fixed number of messages, without the time that it takes to prepare them. */
export async function measureBatches(workload: Workload, batchSize: number, batches = 1): Promise<Measurement> {
  let [micros, ms] = [0, 0];
  for (let i = 0; i < batches; i++) {
    await workload.prepare?.(batchSize);
    const [cpu, startedAt] = [process.cpuUsage(), performance.now()];
    await workload.run(batchSize);
    const { user, system } = process.cpuUsage(cpu);
    micros += user + system;
    ms += performance.now() - startedAt;
  }
  const count = batches * batchSize;
  return { perSecond: (1_000 * count) / ms, cpuMicros: micros / count };
}
