import { connect, type Dispatch } from "../src/entries/main.ts";
import { now } from "../src/lib/time.ts";
import { cargoBuild, runAndParse } from "./cargo.ts";
import { formatRunInfo, getRunInfo, runRounds } from "./rounds.ts";
import { withBroker } from "./servers.ts";
import { median } from "./table.ts";
import { payload, uniqueTopic } from "./workloads.ts";

export interface FirstMessageOptions {
  rounds: number;
  /** Selects topics by their name in `newTopics`. */
  rows: RegExp;
  json: boolean;
}

interface NewTopic {
  readonly dispatch?: Dispatch;
  readonly partitions?: number;
}

const newTopics: Readonly<Record<string, NewTopic>> = {
  "non-reliable, not partitioned": {},
  "reliable, not partitioned": { dispatch: "reliable" },
  "non-reliable, 8 partitions": { partitions: 8 },
  "reliable, 8 partitions": { dispatch: "reliable", partitions: 8 },
};

/**
 * Times a new client from its creation until the first message of a new topic is acknowledged, beside the Rust client.
 * Returns whether the Rust client was available.
 */
export async function benchFirstMessage({ rounds, rows, json }: FirstMessageOptions): Promise<boolean> {
  const program = await cargoBuild("rust-client", ["rust-client"]);
  if ("missing" in program) {
    console.error(`Rust client: not run: ${program.missing}`);
    return false;
  }
  await withBroker(async ({ brokers, description }) => {
    // The Rust client accepts only one seed.
    const [seed = ""] = brokers;
    const topics = Object.entries(newTopics).filter(([name]) => rows.test(name));
    const pairs = topics.flatMap(([, topic]) => [
      { run: () => timeThisClient(seed, topic) },
      { run: () => timeRustClient(program.path, seed, topic) },
    ]);
    const results = await runRounds<number>(pairs, rounds, 0);
    const lines = topics.map(([name], i) => {
      const medianOf = (read: (ours: number, theirs: number) => number) =>
        Number(median(results.map((round) => read(round[2 * i] as number, round[2 * i + 1] as number))).toPrecision(3));
      return {
        name,
        "this client, ms": medianOf((ours) => ours),
        "Rust client, ms": medianOf((_, theirs) => theirs),
        ratio: medianOf((ours, theirs) => ours / theirs),
      };
    });
    const { runtime, cores } = getRunInfo({ rounds, seconds: 0 });
    const runInfo = { runtime, cores, rounds, servers: description };
    console.log(json ? JSON.stringify({ ...runInfo, rows: lines }) : formatRunInfo(runInfo));
    if (!json) {
      console.table(Object.fromEntries(lines.map(({ name, ...figures }) => [name, figures])));
    }
  });
  return true;
}

async function timeThisClient(seed: string, topic: NewTopic): Promise<number> {
  const startedAt = now();
  await using danube = connect({ brokers: seed, onEvent() {} });
  const { send } = await danube.createProducer({ topic: uniqueTopic(), ...topic });
  await send(payload);
  return now() - startedAt;
}

async function timeRustClient(path: string, seed: string, topic: NewTopic): Promise<number> {
  const { dispatch = "non-reliable", partitions = 0 } = topic;
  const args = ["first", seed, uniqueTopic(), dispatch, String(partitions)];
  return (await runAndParse<{ milliseconds: number }>(path, args)).milliseconds;
}
