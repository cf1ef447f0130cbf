import { connect } from "../src/entries/main.ts";
import { type Connect, loadConnect } from "./checkout.ts";
import { withBroker } from "./servers.ts";
import { startShapedLink } from "./shaped-link.ts";
import { median } from "./table.ts";
import { uniqueTopic } from "./workloads.ts";

export interface ImportOptions {
  rounds: number;
  seconds: number;
  transport: "node" | "socket";
  /** Selects cells by name, such as `import: key, sorted, 8 partitions, 20 ms, 100 B`. */
  rows: RegExp;
  json: boolean;
  /** Comma-separated paths of other checkouts to compare with. */
  against: string | undefined;
}

interface Cell {
  order: "partition" | "key" | "none";
  keys: "sorted" | "random";
  partitions: number;
  rttMs: number;
  bytes: number;
}

interface Measurement {
  perSecond: number;
  failed: number;
}

export interface ImportResult extends Measurement {
  name: string;
  others: Measurement[];
  /** The ratio to the fastest other checkout that failed no send. */
  ratio: number | undefined;
}

const rowsPerKey = 60;
const mbit = 100;

const cells: Cell[] = (["partition", "key", "none"] as const)
  .flatMap((order) => (["sorted", "random"] as const).map((keys) => ({ order, keys })))
  .flatMap((cell) => [1, 8].map((partitions) => ({ ...cell, partitions })))
  .flatMap((cell) => [20, 100].map((rttMs) => ({ ...cell, rttMs })))
  .flatMap((cell) => [100, 2_000].map((bytes) => ({ ...cell, bytes })));

function nameOf({ order, keys, partitions, rttMs, bytes }: Cell): string {
  return `import: ${order}, ${keys}, ${partitions} partitions, ${rttMs} ms, ${bytes} B`;
}

/** Measures imports that await `ready()` before each row. Prints each result, unless `json` is set. */
export async function benchImports(options: ImportOptions): Promise<ImportResult[]> {
  const selected = cells.filter((cell) => options.rows.test(nameOf(cell)));
  if (selected.length === 0) {
    return [];
  }
  const libraries = [connect, ...(await Promise.all(options.against?.split(",").map(loadConnect) ?? []))];
  const results: ImportResult[] = [];
  for (const cell of selected) {
    const result = await measureCell(cell, libraries, options);
    results.push(result);
    if (!options.json) {
      const rates = [result, ...result.others].map(
        ({ perSecond, failed }) => `${perSecond.toFixed(1)}/s (${failed} failed)`,
      );
      console.log(
        `${result.name.padEnd(58)} ${rates.join(", ")}${result.ratio ? `, ratio ${result.ratio.toFixed(2)}` : ""}`,
      );
    }
  }
  return results;
}

function measureCell(cell: Cell, libraries: Connect[], options: ImportOptions): Promise<ImportResult> {
  return withBroker(async ({ brokers }) => {
    const samples = libraries.map((): Measurement[] => []);
    for (let round = 0; round < options.rounds; round++) {
      for (const [i, library] of libraries.entries()) {
        samples[i]?.push(await runImport(library, brokers, cell, options));
      }
    }
    const [own, ...others] = samples.map((rounds) => ({
      perSecond: median(rounds.map(({ perSecond }) => perSecond)),
      failed: rounds.reduce((sum, { failed }) => sum + failed, 0),
    })) as [Measurement, ...Measurement[]];
    const best = Math.max(0, ...others.filter(({ failed }) => failed === 0).map(({ perSecond }) => perSecond));
    return { name: nameOf(cell), ...own, others, ratio: best > 0 ? own.perSecond / best : undefined };
  });
}

async function runImport(
  connectMeasured: Connect,
  brokers: readonly string[],
  { order, keys, partitions, rttMs, bytes }: Cell,
  { seconds, transport }: ImportOptions,
): Promise<Measurement> {
  const topic = { topic: uniqueTopic(), dispatch: "reliable", partitions, subscriptions: [] } as const;
  await using creator = connect({ brokers });
  await creator.createProducer(topic);
  using link = await startShapedLink(brokers, { mbit, rttMs });
  const relays = brokers.map(link.urlOf);
  const mapBrokerUrl = (url: string) => (relays.includes(url) ? url : link.urlOf(url));
  await using danube = connectMeasured({ brokers: relays, mapBrokerUrl, transport });
  const { ready, send, flush } = await danube.createProducer({ ...topic, order });

  const count = Math.ceil(seconds * (order === "partition" ? (partitions * 1_000) / rttMs : 1_000));
  const payload = new Uint8Array(bytes);
  let failed = 0;
  // A Lehmer generator, so that every checkout gets the same keys.
  let random = 1;
  const startedAt = performance.now();
  for (let i = 0; i < count; i++) {
    random = (random * 48_271) % 0x7fff_ffff;
    await ready();
    send(payload, { key: `customer-${keys === "sorted" ? Math.floor(i / rowsPerKey) : random}` }).catch(() => failed++);
  }
  await flush();
  return { perSecond: (count * 1_000) / (performance.now() - startedAt), failed };
}
