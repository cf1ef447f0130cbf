import { connect, type Danube } from "../src/entries/main.ts";
import { now } from "../src/lib/time.ts";
import { freshTopic, payload } from "./loads.ts";
import { inTurn } from "./rounds.ts";
import { type Latency, rustLatency } from "./rust-consumer.ts";
import type { Server } from "./servers.ts";
import { median } from "./table.ts";

export interface LatencyLine extends Latency {
  name: string;
  rounds: Latency[];
}

/**
 * Measures the latency from `send` to the handler, with one message in flight. `rust` is the path of rust-consumer, if
 * available.
 */
export async function latencies(
  server: Server,
  rust: string | undefined,
  rounds: number,
  seconds: number,
): Promise<LatencyLine[]> {
  const danube = connect({ brokers: server.brokers });
  const rows = [{ name: "run()", run: (time: number) => ourLatency(danube, time) }];
  if (rust !== undefined) {
    rows.push({ name: "rust client", run: (time) => rustLatency(rust, server, time) });
  }
  const all = await inTurn<Latency>(rows, rounds, seconds);
  await danube.close();
  return rows.map(({ name }, index) => {
    const mine = all.map((round) => round[index] as Latency);
    const of = (read: (one: Latency) => number) => median(mine.map(read));
    return { name, medianMs: of((one) => one.medianMs), p99Ms: of((one) => one.p99Ms), rounds: mine };
  });
}

export async function ourLatency(danube: Danube, seconds: number): Promise<Latency> {
  const topic = freshTopic();
  const { send, close } = await danube.createProducer({ topic, dispatch: "reliable" });
  const subscription = await danube.subscribe({ topic, subscription: "bench" });
  let handled: (at: number) => void = () => {};
  const reading = subscription.run(() => handled(now()));
  const took: number[] = [];
  for (const until = now() + seconds * 1_000; now() < until; ) {
    const received = new Promise<number>((resolve) => {
      handled = resolve;
    });
    const sentAt = now();
    await send(payload);
    took.push((await received) - sentAt);
  }
  await subscription.close();
  await reading;
  await close();
  took.sort((a, b) => a - b);
  const at = (share: number) => took[Math.floor(took.length * share)] as number;
  return { medianMs: at(0.5), p99Ms: at(0.99) };
}

export function printLatencies(lines: readonly LatencyLine[]): void {
  console.log(`\n${"send-to-handler latency, ms".padEnd(36)}${"median".padStart(10)}${"p99".padStart(13)}`);
  for (const { name, medianMs, p99Ms } of lines) {
    console.log(`${name.padEnd(36)}${medianMs.toFixed(2).padStart(10)}${p99Ms.toFixed(2).padStart(13)}`);
  }
}
