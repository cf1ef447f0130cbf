import { cargo } from "./cargo.ts";
import { asOther, type Connect, connectOf } from "./checkout.ts";
import { consumerRow } from "./consumer-rows.ts";
import { type Feeder, withFeeder } from "./feed.ts";
import { latencies, printLatencies } from "./latency.ts";
import { withNats } from "./nats.ts";
import { inTurn, type Setting, setting, settingLine } from "./rounds.ts";
import type { Row } from "./row.ts";
import { rustConsumerRow } from "./rust-consumer.ts";
import { type Server, type ServerName, withServers } from "./servers.ts";
import { lines, print } from "./table.ts";

export interface ConsumeOptions extends Setting {
  servers: readonly ServerName[];
  serverThreads: number | undefined;
  /** Selects rows by `SERVER: ROW`. */
  rows: RegExp;
  json: boolean;
  /** Path of another checkout to compare with. */
  against: string | undefined;
}

/** Measures consumer throughput and end-to-end latency; see main.ts. */
export async function consume(options: ConsumeOptions): Promise<void> {
  const rust = options.servers.includes("broker")
    ? await cargo("rust-consumer", ["rust-client"])
    : { missing: "it requires --server broker" };
  const other = options.against === undefined ? undefined : await connectOf(options.against);
  await withServers(options.servers, options, async (servers, notRun) => {
    const [broker, plain] = (["broker", "plain"] as const).map((name) => servers.find((one) => one.name === name));
    if ("missing" in rust) {
      notRun.push(`Rust client: not run: ${rust.missing}`);
    }
    const path = "path" in rust ? rust.path : undefined;
    const withFed = (work: (fed: Row[]) => Promise<void>) =>
      broker ? withFeeder(broker.brokers, (feeder) => work(brokerRows(broker, feeder, path, other))) : work([]);
    await withFed((fed) => {
      if (!plain) {
        return compare(fed, servers, options, notRun, path);
      }
      return withNats((nats) => {
        if (!nats) {
          notRun.push("nats.js: not run: nats-server is not installed");
        }
        const ours = { ...consumerRow(plain, "socket", undefined), beside: nats ? [nats.name] : [] };
        const others = other ? [asOther(consumerRow(plain, "socket", undefined, 1, other))] : [];
        return compare([...fed, ours, ...others, ...(nats ? [nats] : [])], servers, options, notRun, path);
      });
    });
  });
}

function brokerRows(server: Server, feeder: Feeder, path: string | undefined, other: Connect | undefined): Row[] {
  return [1, 8].flatMap((partitions) => {
    const what = partitions === 1 ? "1 partition" : `${partitions} partitions`;
    const theirs = `rust client, ${what}`;
    const ours: Row = { ...consumerRow(server, what, feeder, partitions), beside: [theirs] };
    return [
      ours,
      ...(other ? [asOther(consumerRow(server, what, feeder, partitions, other))] : []),
      ...(path ? [rustConsumerRow(path, server, theirs, feeder, partitions)] : []),
    ];
  });
}

async function compare(
  all: readonly Row[],
  servers: readonly Server[],
  options: ConsumeOptions,
  notRun: readonly string[],
  rust: string | undefined,
): Promise<void> {
  const { rounds, seconds, json } = options;
  const rows = all.filter(({ server, name }) => options.rows.test(`${server}: ${name}`));
  const told = { ...setting(options), servers: servers.map(({ what }) => what).join(" and ") || "none" };
  if (!json) {
    console.log(settingLine(told));
  }
  const result = lines(rows, await inTurn(rows, rounds, seconds));
  const broker = servers.find(({ name }) => name === "broker");
  const latency = broker && options.rows.test("broker: latency") ? await latencies(broker, rust, rounds, seconds) : [];
  if (json) {
    console.log(JSON.stringify({ ...told, rows: result, latency, notRun }));
    return;
  }
  for (const { name, what } of servers) {
    print(
      what,
      result.filter(({ server }) => server === name),
    );
  }
  if (latency.length > 0) {
    printLatencies(latency);
  }
  for (const line of notRun) {
    console.log(line);
  }
}
