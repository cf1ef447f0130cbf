import process from "node:process";
import { connect as connectNats, type NatsConnection } from "@nats-io/transport-node";
import * as api from "@opentelemetry/api";
import type { Danube } from "../../src/entries/main.ts";
import { otherCheckoutName } from "../checkout.ts";
import { withNats } from "../nats.ts";
import { formatRunInfo, getRunInfo, runRounds } from "../rounds.ts";
import type { Row } from "../row.ts";
import { withBroker } from "../servers.ts";
import { print, summarizeRows } from "../table.ts";
import { createTracerProvider, startOpenTelemetry } from "../telemetry.ts";
import { measureBatches } from "./measure.ts";
import { createOrder } from "./orders.ts";
import { createPrograms, loadLibrary, type Program } from "./programs.ts";
import { consuming, natsWorkload, requesting, requestingByHand, sending, type Workload } from "./workloads.ts";

interface Settings {
  rounds: number;
  json: boolean;
  rows: RegExp;
  against: string | undefined;
}

/** A batch stays below the 256 messages that brokers keep for each of the three partitions. */
const sizes = [
  { kilobytes: 1, batchSize: 600, batches: 4, warmUpRounds: 8 },
  { kilobytes: 50, batchSize: 150, batches: 1, warmUpRounds: 2 },
];
const tables = sizes.flatMap((size) => ["send", "consume", "request"].map((action) => ({ ...size, action })));
type Table = (typeof tables)[number];
type Workloads = [name: string, create: () => Promise<Workload>][];

/** Measures the CPU time of schemas, interceptors, telemetry and requests; see main.ts. */
export async function benchFeatures(settings: Settings): Promise<void> {
  startOpenTelemetry();
  api.trace.setGlobalTracerProvider(createTracerProvider(1));
  await withBroker(({ brokers, description }) =>
    withNats(async (_, servers) => {
      const { seconds: __, ...runInfo } = { ...getRunInfo({ ...settings, seconds: 0 }), server: description };
      console.log(settings.json ? JSON.stringify(runInfo) : formatRunInfo(runInfo));
      const nats = servers ? await connectNats({ servers }) : undefined;
      for (const table of tables) {
        await runTable(table, settings, brokers, nats);
      }
      await nats?.close();
    }),
  );
}

async function runTable(table: Table, settings: Settings, brokers: string[], nats?: NatsConnection): Promise<void> {
  const { action, kilobytes, warmUpRounds } = table;
  const title = `${action}, ${kilobytes} kB`;
  const clients: Danube[] = [];

  async function workloadsOf(root: string): Promise<Workloads> {
    const library = await loadLibrary(root);
    function open(program?: Program): Danube {
      const danube = library.connect({ ...program?.client, brokers, onEvent() {} });
      clients.push(danube);
      return danube;
    }
    if (action === "request") {
      const payload = new Uint8Array(1_000 * kilobytes);
      return [
        ["request", () => requesting(open(), payload)],
        ["request, by hand", () => requestingByHand(open(), payload)],
      ];
    }
    const start = action === "send" ? sending : consuming;
    const programs = Object.entries(createPrograms(library, kilobytes));
    return programs.map(([name, program]) => [name, () => start(open(program), program)]);
  }

  const workloads = await workloadsOf(process.cwd());
  if (nats && action !== "request") {
    workloads.push(["Zod, nats.js", () => natsWorkload(nats, action, createOrder(kilobytes))]);
  }
  const isSelected = ([name]: Workloads[number]) => settings.rows.test(`${title}: ${name}`);
  const others = new Map(settings.against ? await workloadsOf(settings.against) : []);
  const rows: Row[] = [];
  for (const [name, create] of workloads.filter(isSelected)) {
    rows.push(toRow(name, await create(), table));
    const other = await others.get(name)?.();
    if (other) {
      rows.push(toRow(otherCheckoutName(name), other, table));
    }
  }
  if (rows.length > 0) {
    const lines = summarizeRows(rows, (await runRounds(rows, warmUpRounds + settings.rounds, 0)).slice(warmUpRounds));
    if (settings.json) {
      console.log(JSON.stringify({ title, rows: lines }));
    } else {
      print(title, lines);
    }
  }
  await Promise.all(clients.map((danube) => danube.close()));
}

function toRow(name: string, workload: Workload, { batchSize, batches }: Table): Row {
  const run = () => measureBatches(workload, batchSize, batches);
  return { server: "broker", name, inFlight: 0, baselines: ["bytes", `${name}, by hand`, `${name}, nats.js`], run };
}
