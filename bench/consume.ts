import { cargoBuild } from "./cargo.ts";
import { type Connect, loadConnect, toOtherCheckoutRow } from "./checkout.ts";
import { batchesRow, consumerRow, handlerRow } from "./consumer-rows.ts";
import { type Feeder, startFeeder } from "./feed.ts";
import { measureLatencies, printLatencies } from "./latency.ts";
import { withNats } from "./nats.ts";
import { formatRunInfo, getRunInfo, type RunSettings, runRounds } from "./rounds.ts";
import type { Row } from "./row.ts";
import { rustConsumerRow } from "./rust-consumer.ts";
import { type Server, type ServerName, withServers } from "./servers.ts";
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
    // Each checkout consumes what its own producer sends by default.
    using feeder = broker && (await startFeeder(broker.brokers, "."));
    using otherFeeder = broker && options.against ? await startFeeder(broker.brokers, options.against) : undefined;
    const other = otherConnect && otherFeeder && { connect: otherConnect, feeder: otherFeeder };
    const rows = broker && feeder ? brokerRows(broker, feeder, path, other) : [];
    if (!plain) {
      return await compare(rows, servers, options, skipped, path);
    }
    await withNats((nats) => {
      if (!nats) {
        skipped.push("nats.js: not run: nats-server is not installed");
      }
      const clientRow = { ...consumerRow(plain, "socket", undefined), baselines: nats ? [nats.name] : [] };
      const otherRows = otherConnect
        ? [toOtherCheckoutRow(consumerRow(plain, "socket", undefined, 1, otherConnect))]
        : [];
      return compare([...rows, clientRow, ...otherRows, ...(nats ? [nats] : [])], servers, options, skipped, path);
    });
  });
}

function brokerRows(
  server: Server,
  feeder: Feeder,
  path: string | undefined,
  other: { connect: Connect; feeder: Feeder } | undefined,
): Row[] {
  const loopRows = [1, 8].flatMap((partitions) => {
    const label = partitions === 1 ? "1 partition" : `${partitions} partitions`;
    const rustRowName = `rust client, ${label}`;
    const clientRow: Row = { ...consumerRow(server, label, feeder, partitions), baselines: [rustRowName] };
    return [
      clientRow,
      ...(other ? [toOtherCheckoutRow(consumerRow(server, label, other.feeder, partitions, other.connect))] : []),
      ...(path ? [rustConsumerRow(path, server, rustRowName, feeder, partitions)] : []),
    ];
  });
  const ownRows = [handlerRow, batchesRow].flatMap((createRow) => [
    { ...createRow(server, feeder), baselines: [] },
    ...(other ? [toOtherCheckoutRow(createRow(server, other.feeder, other.connect))] : []),
  ]);
  return [...loopRows, ...ownRows];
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
