import { pathOf } from "../scripts/programs.ts";
import { freePort, startGrpcWebEnvoy } from "../test/interop/programs.ts";
import { asOther, type Connect, connectOf } from "./checkout.ts";
import { clientRows } from "./client-rows.ts";
import { h2loadRows } from "./h2load.ts";
import { inTurn, type Setting, setting, settingLine } from "./rounds.ts";
import type { Row } from "./row.ts";
import { type Server, type ServerName, withServers } from "./servers.ts";
import { lines, print } from "./table.ts";
import { workerRows } from "./worker-rows.ts";

/** A transport in this process, or `"workerd"` for a Worker with its own sockets. */
type Transport = "node" | "socket" | "fetch" | "workerd";

export interface RatesOptions extends Setting {
  servers: readonly ServerName[];
  serverThreads: number | undefined;
  /** The transports to measure. Their rows alternate. */
  transports: readonly Transport[];
  /** Selects rows by `SERVER: ROW`. */
  rows: RegExp;
  json: boolean;
  /** Path of another checkout to compare with. */
  against: string | undefined;
}

/** Measures send throughput with 1 KiB messages at several concurrency levels; see main.ts. */
export async function rates(options: RatesOptions): Promise<void> {
  const { servers: wanted, transports, json, rounds, seconds } = options;
  const other = options.against === undefined ? undefined : await connectOf(options.against);
  await withServers(wanted, options, async (servers, notRun) => {
    await using proxies = await startProxies(transports.includes("fetch") ? servers : [], notRun);
    const all = (
      await Promise.all(servers.map((server) => rowsOn(server, transports, proxies.of(server), other)))
    ).flat();
    if (!all.some(({ name }) => name.startsWith("h2load"))) {
      notRun.push("h2load: not run: h2load is not installed");
    }
    const rows = all.filter(({ server, name }) => options.rows.test(`${server}: ${name}`));
    const told = { ...setting(options), servers: servers.map(({ what }) => what).join(" and ") || "none" };
    if (!json) {
      console.log(settingLine(told));
    }
    const result = lines(rows, await inTurn(rows, rounds, seconds));
    if (json) {
      console.log(JSON.stringify({ ...told, rows: result, notRun }));
      return;
    }
    for (const { name, what } of servers) {
      print(
        what,
        result.filter(({ server }) => server === name),
      );
    }
    for (const line of notRun) {
      console.log(line);
    }
  });
}

/** `proxy` is the URL of the gRPC-Web proxy. Without it, there are no `fetch` rows. */
async function rowsOn(
  { name, brokers }: Server,
  transports: readonly Transport[],
  proxy: string | undefined,
  other: Connect | undefined,
): Promise<Row[]> {
  const over = async (transport: Transport) => {
    if (transport === "workerd") {
      return workerRows(name, brokers);
    }
    if (transport === "fetch") {
      return proxy === undefined ? [] : clientRows(name, { brokers: proxy, transport, gateway: true });
    }
    const theirs = other ? clientRows(name, { brokers, transport }, other).map(asOther) : [];
    return [...clientRows(name, { brokers, transport }), ...theirs];
  };
  const ours = await Promise.all(transports.map(over));
  return [...ours.flat(), ...(await h2loadRows(name, { brokers }))];
}

/** Starts Envoy in front of each server, configured as in examples/edge/envoy.yaml. */
async function startProxies(servers: readonly Server[], notRun: string[]) {
  const started: { server: Server; url: string; end(): Promise<void> }[] = [];
  if (servers.length > 0 && !pathOf("Envoy")) {
    notRun.push("fetch transport: not run: Envoy is not installed");
  } else {
    for (const server of servers) {
      const port = await freePort();
      const { end } = await startGrpcWebEnvoy(port, server.brokers);
      started.push({ server, url: `http://127.0.0.1:${port}`, end });
    }
  }
  return {
    of: (server: Server) => started.find((one) => one.server === server)?.url,
    async [Symbol.asyncDispose]() {
      await Promise.all(started.map(({ end }) => end()));
    },
  };
}
