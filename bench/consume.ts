import { cargoBuild } from "./cargo.ts";
import { type Connect, loadConnect, toOtherCheckoutRow } from "./checkout.ts";
import { backlogRow, type Consumption, plainServerRow } from "./consumer-rows.ts";
import { measureLatencies, printLatencies } from "./latency.ts";
import { withNats } from "./nats.ts";
import { formatRunInfo, getRunInfo, type RunSettings, runRounds } from "./rounds.ts";
import type { Row } from "./row.ts";
import { rustConsumerRow } from "./rust-consumer.ts";
import { type Server, type ServerName, withServers } from "./servers.ts";
import { type ShapedLink, startShapedLink } from "./shaped-link.ts";
import { print, summarizeRows } from "./table.ts";

export interface ConsumeOptions extends RunSettings {
  servers: readonly ServerName[];
  serverThreads: number | undefined;
  /** Selects rows by `SERVER: ROW`. */
  rows: RegExp;
  json: boolean;
  /** Path of another checkout to compare with. */
  against: string | undefined;
}

/** The round trip of the distant rows. */
const rttMs = 20;

/** Measures consumer throughput and end-to-end latency; see main.ts. */
export async function benchConsume(options: ConsumeOptions): Promise<void> {
  const rust = options.servers.includes("broker")
    ? await cargoBuild("rust-consumer", ["rust-client"])
    : { missing: "it requires --server broker" };
  const otherConnect = options.against === undefined ? undefined : await loadConnect(options.against);
  await withServers(options.servers, options, async (servers, skipped) => {
    const [broker, plain] = (["broker", "plain"] as const).map((name) =>
      servers.find((server) => server.name === name),
    );
    if ("missing" in rust) {
      skipped.push(`Rust client: not run: ${rust.missing}`);
    }
    const path = "path" in rust ? rust.path : undefined;
    using link = broker && (await startShapedLink(broker.brokers, { mbit: 100, rttMs, advertisesRelays: true }));
    const rows = broker && link ? brokerRows(broker, link, { otherConnect, rust: path }, options.seconds) : [];
    if (!plain) {
      return await compare(rows, servers, options, skipped, path);
    }
    await withNats((nats) => {
      if (!nats) {
        skipped.push("nats.js: not run: nats-server is not installed");
      }
      const clientRow = { ...plainServerRow(plain), baselines: nats ? [nats.name] : [] };
      const otherRows = otherConnect ? [toOtherCheckoutRow(plainServerRow(plain, otherConnect))] : [];
      return compare([...rows, clientRow, ...otherRows, ...(nats ? [nats] : [])], servers, options, skipped, path);
    });
  });
}

function brokerRows(
  server: Server,
  link: ShapedLink,
  { otherConnect, rust }: { otherConnect: Connect | undefined; rust: string | undefined },
  seconds: number,
): Row[] {
  const consumptions: Consumption[] = [
    { name: "1 partition", partitions: 1, reader: "loop" },
    { name: "8 partitions", partitions: 8, reader: "loop" },
    { name: `${rttMs} ms`, partitions: 1, reader: "loop", link },
    { name: "handler", partitions: 1, reader: "run" },
    { name: `batches, ${rttMs} ms`, partitions: 1, reader: "batches", link },
  ];
  return consumptions.flatMap((consumption) => {
    const rustRows = rust && consumption.reader === "loop" ? [rustConsumerRow(rust, server, consumption, seconds)] : [];
    return [
      { ...backlogRow(server, consumption, seconds), baselines: rustRows.map(({ name }) => name) },
      ...(otherConnect ? [toOtherCheckoutRow(backlogRow(server, consumption, seconds, otherConnect))] : []),
      ...rustRows,
    ];
  });
}

async function compare(
  allRows: readonly Row[],
  servers: readonly Server[],
  options: ConsumeOptions,
  skipped: readonly string[],
  rust: string | undefined,
): Promise<void> {
  const { rounds, seconds, json } = options;
  const rows = allRows.filter(({ server, name }) => options.rows.test(`${server}: ${name}`));
  const runInfo = {
    ...getRunInfo(options),
    servers: servers.map(({ description }) => description).join(" and ") || "none",
  };
  if (!json) {
    console.log(formatRunInfo(runInfo));
  }
  const result = summarizeRows(rows, await runRounds(rows, rounds, seconds));
  const broker = servers.find(({ name }) => name === "broker");
  const latency =
    broker && options.rows.test("broker: latency") ? await measureLatencies(broker, rust, rounds, seconds) : [];
  if (json) {
    console.log(JSON.stringify({ ...runInfo, rows: result, latency, notRun: skipped }));
    return;
  }
  for (const { name, description } of servers) {
    print(
      description,
      result.filter(({ server }) => server === name),
    );
  }
  if (latency.length > 0) {
    printLatencies(latency);
  }
  for (const line of skipped) {
    console.log(line);
  }
}
