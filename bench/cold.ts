import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { environment } from "../scripts/run.ts";
import { commandOf, type Runtime, runtimes } from "../scripts/runtimes.ts";
import type { TransportName } from "../src/entries/main.ts";
import { entryOf } from "./checkout.ts";
import {
  createEmptyCaches,
  installNats,
  installNatsWithDeno,
  installTarball,
  linkDenoPackage,
  linkSources,
  programs,
} from "./cold-projects.ts";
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
  /** The working directory. */
  readonly project: string;
  /** The script and its arguments, for each run. */
  args(): string[];
  /** The name of the row to compare with. */
  readonly baseline?: string | undefined;
  /** Whether every run starts without compiled code, as in a new container. */
  readonly hasEmptyCache?: boolean;
}

/** The installations that one runtime is measured with. */
interface Projects {
  readonly client: string;
  readonly nats: string;
  readonly otherCheckout: string | undefined;
  /** Other ways to install the client, by the label of their rows. */
  readonly alternatives: Readonly<Record<string, string>>;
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
    const projects = await install(folder, options.against);
    await withBroker(({ description, brokers: [url = ""] }) =>
      withNats(async (_, natsServers) => {
        const rows = runtimes.flatMap((runtime) =>
          firstMessageRows(runtime, projects[runtime], url, natsServers, options),
        );
        const selected = rows.filter(({ name }) => rowFilter.test(name));
        const firstMessage = await measure(selected, rounds, folder);
        const imports = await measure(await importRows(folder), rounds, folder);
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

async function install(folder: string, against: string | undefined): Promise<Record<Runtime, Projects>> {
  const npm: Projects = {
    client: await installTarball(folder, "."),
    nats: await installNats(folder),
    otherCheckout: against && (await installTarball(folder, against)),
    alternatives: {},
  };
  const deno: Projects = {
    client: await linkDenoPackage(folder, "."),
    nats: await installNatsWithDeno(folder),
    otherCheckout: against && (await linkDenoPackage(folder, against)),
    alternatives: { "from the sources": await linkSources(folder, "."), "from npm": npm.client },
  };
  return { node: npm, bun: npm, deno };
}

function firstMessageRows(
  runtime: Runtime,
  { client, nats, otherCheckout, alternatives }: Projects,
  url: string,
  natsServers: string | undefined,
  { transports }: ColdOptions,
): ColdRow[] {
  const createRow = (label: string, project: string, args: () => string[], baseline?: string): ColdRow => ({
    name: `${runtime}, ${label}`,
    runtime,
    project,
    args,
    baseline: baseline && `${runtime}, ${baseline}`,
  });
  // The uncounted first round creates this topic. The stream of nats.js exists beforehand too.
  const existingTopic = uniqueTopic();
  const rows = [createRow("empty script", nats, () => [programs.empty])];
  if (natsServers) {
    rows.push(createRow("nats.js", nats, () => [programs.nats, natsServers, natsSubject]));
  }
  for (const transport of transports) {
    const publish = (topic = existingTopic) => [programs.client, url, transport, topic];
    const baseline = otherCheckout ? `${transport}, other checkout` : "nats.js";
    if (otherCheckout) {
      rows.push(createRow(baseline, otherCheckout, publish, "nats.js"));
    }
    rows.push(createRow(transport, client, publish, baseline));
    rows.push(createRow(`${transport}, new topic`, client, () => publish(uniqueTopic()), transport));
    for (const [label, project] of Object.entries(alternatives)) {
      rows.push(createRow(`${transport}, ${label}`, project, publish, baseline));
    }
  }
  // Shows the first start in a new container, which the uncounted round hides from the other rows.
  const withEmptyCache = rows
    .filter(({ name, project }) => project !== alternatives["from the sources"] && !name.endsWith("new topic"))
    .map((row) => ({
      ...row,
      name: `${row.name}, empty cache`,
      baseline: row.baseline && `${row.baseline}, empty cache`,
      hasEmptyCache: true,
    }));
  return [...rows, ...withEmptyCache];
}

async function importRows(folder: string): Promise<ColdRow[]> {
  const entry = entryOf(".", "node");
  const singleFile = await bundleSingleFile(entry, join(folder, "client.mjs"));
  const script = "bench/cold-import.mjs";
  const common = { runtime: "node", project: "." } as const;
  return [
    { ...common, name: "node, no import", args: () => [script] },
    { ...common, name: "node, single file", args: () => [script, singleFile] },
    { ...common, name: "node, package", args: () => [script, entry], baseline: "node, single file" },
  ];
}

async function measure(rows: readonly ColdRow[], rounds: number, folder: string): Promise<Result[]> {
  const results = rows.map((row) => ({ row, samples: [] as Sample[] }));
  for (let round = 0; round <= rounds; round++) {
    for (const { row, samples } of results) {
      samples.push(await runOnce(row, row.hasEmptyCache ? await createEmptyCaches(folder) : {}));
    }
  }
  // The first round only warms the file and compile caches.
  return results.map(({ row: { name, baseline }, samples }) => ({ name, baseline, samples: samples.slice(1) }));
}

function runOnce({ runtime, project, args }: ColdRow, caches: Record<string, string>): Promise<Sample> {
  const [command, ...flags] = commandOf(runtime);
  // Unlike Deno and Bun, Node has no compile cache by default.
  const env = { ...environment(), NODE_COMPILE_CACHE: undefined, ...caches };
  return new Promise((resolve, reject) => {
    const startedAt = performance.now();
    const child = spawn(command, [...flags, ...args()], { cwd: project, env, stdio: ["ignore", "pipe", "inherit"] });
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
    console.log(`${name.padEnd(44)}${cells.map((cell) => cell.padStart(8)).join("")}   ${ratio}`.trimEnd());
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
