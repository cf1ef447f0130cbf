import process from "node:process";
import { connect as connectNats, type NatsConnection } from "@nats-io/transport-node";
import type { Danube } from "../../src/entries/main.ts";
import { cargoBuild } from "../cargo.ts";
import { otherCheckoutName } from "../checkout.ts";
import { withNats } from "../nats.ts";
import { formatRunInfo, getRunInfo, type RunSettings, runRounds } from "../rounds.ts";
import type { Row } from "../row.ts";
import { withBroker } from "../servers.ts";
import { print, summarizeRows } from "../table.ts";
import { createOrder } from "./orders.ts";
import { createPrograms, type Library, loadLibrary, natsRowName, type Program, rustRowName } from "./programs.ts";
import { type Action, measureRemoteRow, type RowSpec, startRemoteRow, startRustRow } from "./remote-row.ts";
import { createNatsStream, natsSending, newTopic, sending, type Workload } from "./workloads.ts";

interface Settings extends RunSettings {
  json: boolean;
  rows: RegExp;
  against: string | undefined;
}

/** What the rows' counterparts in this process share. */
interface Context extends Pick<RowSpec, "client" | "natsServers"> {
  library: Library;
  nats: NatsConnection | undefined;
  /** The path of the Rust consumer. */
  rust: string | undefined;
}

const sizes = [
  { kilobytes: 1, batchSize: 600, warmUpBatches: 40 },
  { kilobytes: 50, batchSize: 150, warmUpBatches: 8 },
];
/** A row is compared with the rows that add one of these to its name. */
const baselineSuffixes = ["by hand", "nats.js", "Rust client", "turned off", "without IDs"];
const actions: readonly Action[] = ["send", "consume", "live", "request"];
const tables = sizes.flatMap((size) => actions.map((action) => ({ ...size, action })));
type Table = (typeof tables)[number];

/** Measures the CPU time of schemas, interceptors, telemetry and requests; see main.ts. */
export async function benchFeatures(settings: Settings): Promise<void> {
  const rust = await buildRustRow(settings);
  await withBroker(({ brokers, description }) =>
    withNats(async (_, natsServers) => {
      const runInfo = { ...getRunInfo(settings), server: description };
      console.log(settings.json ? JSON.stringify(runInfo) : formatRunInfo(runInfo));
      const nats = natsServers ? await connectNats({ servers: natsServers }) : undefined;
      const client = { brokers };
      const context = { library: await loadLibrary(process.cwd()), client, nats, natsServers, rust };
      for (const table of tables) {
        await runTable(table, settings, context);
      }
      await nats?.close();
    }),
  );
}

const titleOf = ({ action, kilobytes }: Table): string => `${action}, ${kilobytes} kB`;
const isConsumer = ({ action }: Table): boolean => action === "consume" || action === "live";

async function buildRustRow({ rows }: Settings): Promise<string | undefined> {
  if (!tables.some((table) => isConsumer(table) && rows.test(`${titleOf(table)}: ${rustRowName}`))) {
    return undefined;
  }
  const build = await cargoBuild("rust-consumer", ["rust-client"]);
  if ("missing" in build) {
    console.error(`Rust client: not run: ${build.missing}`);
    return undefined;
  }
  return build.path;
}

function rowNamesOf(table: Table, { library, nats, rust }: Context): string[] {
  const { action, kilobytes } = table;
  const names = Object.keys(createPrograms(library, kilobytes));
  const peers = [...(nats ? [natsRowName] : []), ...(rust && isConsumer(table) ? [rustRowName] : [])];
  return action === "request" ? ["request", "request, by hand"] : [...names, ...peers];
}

async function runTable(table: Table, settings: Settings, context: Context): Promise<void> {
  const { action, kilobytes, batchSize, warmUpBatches } = table;
  const { client, natsServers, rust } = context;
  const title = titleOf(table);
  await using danube = context.library.connect({ ...client, onEvent() {} });
  using processes = new DisposableStack();

  async function createRow(name: string, root: string): Promise<Row> {
    const topic = name === natsRowName ? await createNatsStream(context.nats as NatsConnection) : newTopic();
    const publisher = await startCounterpart(table, name, topic, danube, context);
    const spec = { root, action, name, kilobytes, topic, client, natsServers };
    const row = processes.use(await (name === rustRowName ? startRustRow(rust as string, spec) : startRemoteRow(spec)));
    async function runBatch(): Promise<number> {
      const published = publisher?.run(batchSize);
      await (action === "live" ? undefined : published);
      await Promise.all([row.run(batchSize), published]);
      return batchSize;
    }
    for (let i = 0; i < warmUpBatches; i++) {
      await runBatch();
    }
    const baselines = ["bytes", ...baselineSuffixes.map((suffix) => `${name}, ${suffix}`)];
    return {
      server: "broker",
      name,
      inFlight: 0,
      baselines,
      run: (seconds) => measureRemoteRow(row, seconds, runBatch),
    };
  }

  const rows: Row[] = [];
  for (const name of rowNamesOf(table, context).filter((name) => settings.rows.test(`${title}: ${name}`))) {
    rows.push(await createRow(name, process.cwd()));
    if (settings.against && name !== natsRowName && name !== rustRowName) {
      rows.push({ ...(await createRow(name, settings.against)), name: otherCheckoutName(name), baselines: [] });
    }
  }
  if (rows.length > 0) {
    const lines = summarizeRows(rows, await runRounds(rows, settings.rounds, settings.seconds));
    if (settings.json) {
      console.log(JSON.stringify({ title, rows: lines }));
    } else {
      print(title, lines);
    }
  }
}

/** Starts the other end of a row's topic. Returns the publisher of a row that consumes. */
async function startCounterpart(
  table: Table,
  name: string,
  topic: string,
  danube: Danube,
  { library, nats }: Context,
): Promise<Workload | undefined> {
  const { kilobytes } = table;
  if (name === natsRowName) {
    return isConsumer(table) ? natsSending(nats as NatsConnection, topic, createOrder(kilobytes)) : undefined;
  }
  const program: Program | undefined = createPrograms(library, kilobytes)[name === rustRowName ? "bytes" : name];
  return program && isConsumer(table) ? sending(danube, { ...program, key: undefined }, topic) : undefined;
}
