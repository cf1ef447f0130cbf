import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { environment } from "../scripts/run.ts";
import { commandOf, type Runtime, runtimes } from "../scripts/runtimes.ts";
import type { TransportName } from "../src/entries/main.ts";
import { entryOf } from "./checkout.ts";
import { natsSubject, withNats } from "./nats.ts";
import { build, withBroker } from "./servers.ts";
import { bundleSingleFile } from "./single-file.ts";
import { median } from "./table.ts";
import { uniqueTopic } from "./workloads.ts";

export interface ColdOptions {
  rounds: number;
  transports: readonly TransportName[];
  /** Selects rows by name, such as `deno, socket`. */
  rows: RegExp;
  json: boolean;
  /** Path of another built checkout to compare with. */
  against: string | undefined;
}

interface Sample {
  /** Milliseconds from spawning the process to its first output. */
  seen: number;
  /** The number that the process prints. */
  own: number;
}

interface ColdRow {
  readonly name: string;
  readonly runtime: Runtime;
  /** The script and its arguments, for each run. */
  args(): string[];
  /** The name of the row to compare with. */
  readonly baseline?: string | undefined;
}

interface Result {
  readonly name: string;
  readonly baseline: string | undefined;
  readonly samples: Sample[];
}

/** Prints the time from the start of a process to its first acknowledged message, and the CPU time of the import. */
export async function benchColdStart(options: ColdOptions): Promise<void> {
  const { rounds, rows: rowFilter, json } = options;
  await build();
  const folder = mkdtempSync(join(tmpdir(), "danube-bench-"));
  try {
    await withBroker(({ description, brokers: [url = ""] }) =>
      withNats(async (_, natsServers) => {
        const rows = runtimes.flatMap((runtime) => firstMessageRows(runtime, url, natsServers, options));
        const selected = rows.filter(({ name }) => rowFilter.test(name));
        const firstMessage = await measure(selected, rounds);
        const imports = await measure(await importRows(folder), rounds);
        if (json) {
          console.log(JSON.stringify({ server: description, rounds, firstMessage, imports }));
          return;
        }
        console.log(`server: ${description}, rounds: ${rounds}`);
        print("first message acknowledged, ms", firstMessage, ["seen", "own"]);
        print("CPU time of a process, ms", imports, ["own"]);
        if (!natsServers) {
          console.log("nats.js: not run: nats-server is not installed");
        }
      }),
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function firstMessageRows(
  runtime: Runtime,
  url: string,
  natsServers: string | undefined,
  { transports, against }: ColdOptions,
): ColdRow[] {
  const createRow = (label: string, args: () => string[], baseline?: string): ColdRow => ({
    name: `${runtime}, ${label}`,
    runtime,
    args,
    baseline: baseline && `${runtime}, ${baseline}`,
  });
  // The uncounted first round creates this topic. The stream of nats.js exists beforehand too.
  const existingTopic = uniqueTopic();
  const publish =
    (root: string, transport: TransportName, packagedFor = runtime, topic = () => existingTopic) =>
    () => ["bench/cold-start.mjs", entryOf(root, packagedFor), url, transport, topic()];
  const rows = [createRow("empty script", () => ["bench/cold-empty.mjs"])];
  if (natsServers) {
    rows.push(createRow("nats.js", () => ["bench/cold-start-nats.mjs", natsServers, natsSubject]));
  }
  for (const transport of transports) {
    const baseline = against ? `${transport}, other checkout` : "nats.js";
    if (against) {
      rows.push(createRow(`${transport}, other checkout`, publish(against, transport)));
    }
    rows.push(createRow(transport, publish(".", transport), baseline));
    rows.push(createRow(`${transport}, new topic`, publish(".", transport, runtime, uniqueTopic), transport));
    if (runtime === "deno") {
      rows.push(createRow(`${transport}, from npm`, publish(".", transport, "node"), baseline));
    }
  }
  return rows;
}

async function importRows(folder: string): Promise<ColdRow[]> {
  const entry = entryOf(".", "node");
  const singleFile = await bundleSingleFile(entry, join(folder, "client.mjs"));
  const script = "bench/cold-import.mjs";
  return [
    { name: "node, no import", runtime: "node", args: () => [script] },
    { name: "node, single file", runtime: "node", args: () => [script, singleFile] },
    { name: "node, package", runtime: "node", args: () => [script, entry], baseline: "node, single file" },
  ];
}

async function measure(rows: readonly ColdRow[], rounds: number): Promise<Result[]> {
  const results = rows.map((row) => ({ row, samples: [] as Sample[] }));
  for (let round = 0; round <= rounds; round++) {
    for (const { row, samples } of results) {
      samples.push(await runOnce(row));
    }
  }
  // The first round only warms the file and compile caches.
  return results.map(({ row: { name, baseline }, samples }) => ({ name, baseline, samples: samples.slice(1) }));
}

function runOnce({ runtime, args }: ColdRow): Promise<Sample> {
  const [command, ...flags] = commandOf(runtime);
  return new Promise((resolve, reject) => {
    const startedAt = performance.now();
    const child = spawn(command, [...flags, ...args()], { env: environment(), stdio: ["ignore", "pipe", "inherit"] });
    let sample: Sample | undefined;
    child.stdout.once("data", (chunk: Buffer) => {
      sample = { seen: performance.now() - startedAt, own: Number(chunk.toString()) };
    });
    child.once("error", reject);
    child.once("close", (code) => {
      if (sample && code === 0) {
        resolve(sample);
      } else {
        reject(new Error(`${runtime} exited with code ${code}`));
      }
    });
  });
}

/** Prints a table. The ratio is the median of the per-round ratios of the first column. */
function print(title: string, results: readonly Result[], columns: readonly [keyof Sample, ...(keyof Sample)[]]): void {
  const printLine = (name: string, cells: readonly string[], ratio: string) =>
    console.log(`${name.padEnd(36)}${cells.map((cell) => cell.padStart(8)).join("")}   ${ratio}`.trimEnd());
  const [first] = columns;
  printLine(title, columns, "ratio");
  for (const { name, baseline, samples } of results) {
    const baselineSamples = results.find((other) => other.name === baseline)?.samples;
    const ratio =
      baselineSamples &&
      median(samples.map((sample, round) => sample[first] / (baselineSamples[round] as Sample)[first]));
    const cells = columns.map((column) => median(samples.map((sample) => sample[column])).toFixed(0));
    printLine(name, cells, ratio ? `${ratio.toFixed(2)} of ${baseline}` : "");
  }
}
