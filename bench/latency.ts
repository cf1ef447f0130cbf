import { connect, type Danube } from "../src/entries/main.ts";
import { now } from "../src/lib/time.ts";
import { runRounds } from "./rounds.ts";
import { type Latency, measureRustLatency } from "./rust-consumer.ts";
import type { Server } from "./servers.ts";
import { median } from "./table.ts";
import { payload, uniqueTopic } from "./workloads.ts";

export interface LatencyLine extends Latency {
  name: string;
  rounds: Latency[];
}

/**
 * Measures the latency from `send` to the handler, with one message in flight. `rust` is the path of rust-consumer, if
 * available.
 */
export async function measureLatencies(
  server: Server,
  rust: string | undefined,
  rounds: number,
  seconds: number,
): Promise<LatencyLine[]> {
  const danube = connect({ brokers: server.brokers });
  const rows = [{ name: "run()", run: (time: number) => measureClientLatency(danube, time) }];
  if (rust !== undefined) {
    rows.push({ name: "rust client", run: (time) => measureRustLatency(rust, server, time) });
  }
  const results = await runRounds<Latency>(rows, rounds, seconds);
  await danube.close();
  return rows.map(({ name }, index) => {
    const samples = results.map((round) => round[index] as Latency);
    const medianOf = (read: (sample: Latency) => number) => median(samples.map(read));
    return {
      name,
      medianMs: medianOf((sample) => sample.medianMs),
      p99Ms: medianOf((sample) => sample.p99Ms),
      rounds: samples,
    };
  });
}

export async function measureClientLatency(danube: Danube, seconds: number): Promise<Latency> {
  const topic = uniqueTopic();
  const { send, close } = await danube.createProducer({ topic, dispatch: "reliable" });
  const subscription = await danube.subscribe({ topic, subscription: "bench" });
  let onHandled: (time: number) => void = () => {};
  const running = subscription.run(() => onHandled(now()));
  const durations: number[] = [];
  for (const deadline = now() + seconds * 1_000; now() < deadline;) {
    const received = new Promise<number>((resolve) => {
      onHandled = resolve;
    });
    const sentAt = now();
    await send(payload);
    durations.push((await received) - sentAt);
  }
  await subscription.close();
  await running;
  await close();
  durations.sort((a, b) => a - b);
  const quantile = (fraction: number) => durations[Math.floor(durations.length * fraction)] as number;
  return { medianMs: quantile(0.5), p99Ms: quantile(0.99) };
}

export function printLatencies(lines: readonly LatencyLine[]): void {
  console.log(`\n${"send-to-handler latency, ms".padEnd(36)}${"median".padStart(10)}${"p99".padStart(13)}`);
  for (const { name, medianMs, p99Ms } of lines) {
    console.log(`${name.padEnd(36)}${medianMs.toFixed(2).padStart(10)}${p99Ms.toFixed(2).padStart(13)}`);
  }
}
