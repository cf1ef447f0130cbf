import { spawn } from "node:child_process";
import process from "node:process";
import { createInterface } from "node:readline";
import { commandOf, runtimes } from "../../scripts/runtimes.ts";
import type { ConnectOptions } from "../../src/entries/main.ts";
import type { Measurement } from "../row.ts";

export type Action = "send" | "consume" | "live" | "request";

/** What the process of a row does. */
export interface RowSpec {
  /** The checkout whose library it loads. */
  root: string;
  action: Action;
  name: string;
  kilobytes: number;
  /** The topic, or the stream of nats.js. */
  topic: string;
  client: Pick<ConnectOptions, "brokers">;
  natsServers: string | undefined;
}

/** The process of a row: `row-process.ts`. */
export interface RemoteRow extends Disposable {
  /** Handles messages, and resolves with the CPU time that the process has used since its start, in microseconds. */
  run(count: number): Promise<number>;
}

/** Starts a row on the runtime of this process. */
export function startRemoteRow(spec: RowSpec): Promise<RemoteRow> {
  const [command, ...flags] = commandOf(runtimes.findLast((name) => name in process.versions) ?? "node");
  return start(spec.name, command, [...flags, "bench/features/row-process.ts", JSON.stringify(spec)]);
}

/** Starts a row that consumes raw bytes with the Rust client. `path` is the rust-consumer executable. */
export function startRustRow(path: string, { name, client, topic }: RowSpec): Promise<RemoteRow> {
  return start(name, path, ["row", String([client.brokers].flat()[0]), topic]);
}

async function start(name: string, command: string, args: readonly string[]): Promise<RemoteRow> {
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  async function run(count: number): Promise<number> {
    child.stdin.write(`${count}\n`);
    const { done, value } = await lines.next();
    if (done) {
      throw new Error(`the process of the row "${name}" has exited`);
    }
    return Number(value);
  }
  await run(0);
  return { run, [Symbol.dispose]: () => void child.stdin.end() };
}

/** Repeats `runBatch` for `seconds`. The CPU time includes the pauses between batches, in which garbage is collected. */
export async function measureRemoteRow(
  row: RemoteRow,
  seconds: number,
  runBatch: () => Promise<number>,
): Promise<Measurement> {
  const [micros, startedAt] = [await row.run(0), performance.now()];
  let count = 0;
  do {
    count += await runBatch();
  } while (performance.now() - startedAt < 1_000 * seconds);
  const perSecond = (1_000 * count) / (performance.now() - startedAt);
  return { perSecond, cpuMicros: ((await row.run(0)) - micros) / count };
}
