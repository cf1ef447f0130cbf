import { run } from "../scripts/run.ts";
import { connect } from "../src/entries/main.ts";
import { runH2load } from "./h2load.ts";
import { benchImports, type ImportOptions } from "./imports.ts";
import { prepareMessage } from "./plain-message.ts";
import { formatRunInfo, getRunInfo, type RunSettings } from "./rounds.ts";
import { withBroker } from "./servers.ts";
import { type LinkProfile, type ShapedLink, startShapedLink } from "./shaped-link.ts";
import { median } from "./table.ts";
import { uniqueTopic } from "./workloads.ts";

export interface WanOptions extends RunSettings, ImportOptions {
  rttMs: number;
}

interface Cell extends LinkProfile {
  name: string;
  bytes: number;
}

interface Upload {
  perSecond: number;
  /** Number of retries, lost connections and warnings. Without a retry, there is no duplicate. */
  troubles: number;
}

const inFlight = 256;
/** The lowest acceptable ratio to h2load, or to another checkout. */
const minRatio = 0.9;

/** Measures publishing on shaped links; see main.ts. Returns whether every cell meets the goal. */
export async function benchWan(options: WanOptions): Promise<boolean> {
  const { rttMs, rows, json } = options;
  const cells = [1, 8, 100]
    .flatMap((mbit) =>
      [1, 32, 512].map((size) => ({ name: `${mbit} Mbit/s, ${size} KiB`, mbit, rttMs, bytes: size * 1_024 })),
    )
    .filter(({ name }) => rows.test(name));
  if (cells.length > 0 && (await run("h2load", ["--version"])).code !== 0) {
    console.error("h2load is not installed (Debian: nghttp2-client)");
    return false;
  }
  const runInfo = { ...getRunInfo(options), rttMs, transport: options.transport };
  if (!json) {
    console.log(formatRunInfo(runInfo));
  }
  const results = [];
  for (const cell of cells) {
    const result = await measureCell(cell, options);
    results.push(result);
    if (!json) {
      const { name, client, h2load, ratio, troubles } = result;
      const rates = `${client.toFixed(2).padStart(8)} messages/s, h2load ${h2load.toFixed(2).padStart(8)}`;
      console.log(`${name.padEnd(20)} ${rates}, ratio ${ratio.toFixed(2)}, retries and warnings: ${troubles}`);
    }
  }
  const imports = await benchImports(options);
  if (json) {
    console.log(JSON.stringify({ ...runInfo, rows: results, imports }));
  }
  return (
    results.length + imports.length > 0 &&
    // A sorted import has no target ratio, because a longer queue would make other sends fail.
    imports.every(({ name, ratio = 1, failed }) => (ratio >= minRatio || name.includes("sorted")) && failed === 0) &&
    results.every(({ ratio, troubles }) => ratio >= minRatio && troubles === 0)
  );
}

/** Starts a new embedded broker for each cell, because it keeps all messages in memory. */
function measureCell(cell: Cell, { rounds, seconds, transport }: WanOptions) {
  const payload = new Uint8Array(cell.bytes);
  // A fixed number of messages, because h2load interleaves large requests and completes them all at the end.
  const maxRate = Math.min((cell.mbit * 125_000) / cell.bytes, (inFlight * 1_000) / cell.rttMs);
  const count = Math.max(4, Math.round(maxRate * seconds));
  return withBroker(async ({ brokers }) => {
    using link = await startShapedLink(brokers, cell);
    const uploads: Upload[] = [];
    const baselines: number[] = [];
    for (let round = 0; round < rounds; round++) {
      uploads.push(await upload(link, brokers, transport, payload, count));
      const load = { inFlight, until: { count }, mapUrl: link.urlOf };
      baselines.push((await runH2load(await prepareMessage({ brokers }, payload), load)).perSecond);
    }
    const client = median(uploads.map(({ perSecond }) => perSecond));
    const h2load = median(baselines);
    const troubles = uploads.reduce((sum, result) => sum + result.troubles, 0);
    return { name: cell.name, messages: count, client, h2load, ratio: client / h2load, troubles };
  });
}

async function upload(
  { urlOf }: ShapedLink,
  brokers: readonly string[],
  transport: WanOptions["transport"],
  payload: Uint8Array,
  count: number,
): Promise<Upload> {
  const topic = { topic: uniqueTopic(), dispatch: "reliable" } as const;
  // A separate client creates the topic, so that the measured one does not warn that it has no subscriptions.
  await using creator = connect({ brokers });
  await creator.createProducer(topic);

  let troubles = 0;
  const relays = brokers.map(urlOf);
  await using danube = connect({
    brokers: relays,
    mapBrokerUrl: (url) => (relays.includes(url) ? url : urlOf(url)),
    transport,
    onEvent({ type }) {
      troubles += ["retrying", "disconnected", "warning"].includes(type) ? 1 : 0;
    },
  });
  const { ready, send } = await danube.createProducer({ ...topic, order: "none", maxInFlight: inFlight });
  const startedAt = performance.now();
  const sends: Promise<unknown>[] = [];
  for (let i = 0; i < count; i++) {
    await ready();
    sends.push(send(payload));
  }
  await Promise.all(sends);
  return { perSecond: (count * 1_000) / (performance.now() - startedAt), troubles };
}
