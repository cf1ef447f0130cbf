import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { ServerName } from "./servers.ts";
import type { Load } from "./workloads.ts";

/** The result of one row in one round. */
export interface Measurement {
  perSecond: number;
  /** CPU time of the client process per message, in microseconds. */
  cpuMicros: number;
}

/** One way to send or receive messages. */
export interface Row {
  readonly server: ServerName;
  readonly name: string;
  /** Number of messages in flight, which selects the baseline row. */
  readonly inFlight: number;
  /** Names of the rows to compare with, instead of the baseline that `inFlight` selects. */
  readonly baselines?: readonly string[];
  run(seconds: number): Promise<Measurement>;
}

/** Warm-up time before each measurement. */
export const warmUpMs = 300;

/** Measures a load for `seconds`, after the warm-up. */
export async function measure(load: Load, seconds: number): Promise<Measurement> {
  await sleep(warmUpMs);
  const before = { at: performance.now(), count: load.acknowledged(), cpu: process.cpuUsage() };
  await sleep(seconds * 1_000);
  const messages = load.acknowledged() - before.count;
  const { user, system } = process.cpuUsage(before.cpu);
  const elapsedMs = performance.now() - before.at;
  await load.stop();
  if (messages === 0) {
    throw new Error(`no messages were acknowledged in ${seconds} s`);
  }
  return { perSecond: (messages * 1_000) / elapsedMs, cpuMicros: (user + system) / messages };
}
