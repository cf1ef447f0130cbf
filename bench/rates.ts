import { findProgram } from "../scripts/programs.ts";
import { freePort, startGrpcWebEnvoy } from "../test/support/external-programs.ts";
import { type Connect, loadConnect, toOtherCheckoutRow } from "./checkout.ts";
import { clientRows } from "./client-rows.ts";
import { h2loadRows } from "./h2load.ts";
import { formatRunInfo, getRunInfo, type RunSettings, runRounds } from "./rounds.ts";
import type { Row } from "./row.ts";
import { type Server, type ServerName, withServers } from "./servers.ts";
import { stubRows } from "./stub-rows.ts";
import { print, summarizeRows } from "./table.ts";
import { workerRows } from "./worker-rows.ts";

/** A transport in this process, or `"workerd"` for a Worker with its own sockets. */
type Transport = "node" | "socket" | "fetch" | "workerd";

export interface RatesOptions extends RunSettings {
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
export async function benchRates(options: RatesOptions): Promise<void> {
  const { servers: serverNames, transports, json, rounds, seconds } = options;
  const otherConnect = options.against === undefined ? undefined : await loadConnect(options.against);
  await withServers(serverNames, options, async (servers, skipped) => {
    await using proxies = await startProxies(transports.includes("fetch") ? servers : [], skipped);
    const allRows = (
      await Promise.all(servers.map((server) => rowsForServer(server, transports, proxies.urlOf(server), otherConnect)))
    ).flat();
    if (!allRows.some(({ name }) => name.startsWith("h2load"))) {
      skipped.push("h2load: not run: h2load is not installed");
    }
    const rows = allRows.filter(({ server, name }) => options.rows.test(`${server}: ${name}`));
    const runInfo = {
      ...getRunInfo(options),
      servers: servers.map(({ description }) => description).join(" and ") || "none",
    };
    if (!json) {
      console.log(formatRunInfo(runInfo));
    }
    const result = summarizeRows(rows, await runRounds(rows, rounds, seconds));
    if (json) {
      console.log(JSON.stringify({ ...runInfo, rows: result, notRun: skipped }));
      return;
    }
    for (const { name, description } of servers) {
      print(
        description,
        result.filter(({ server }) => server === name),
      );
    }
    for (const line of skipped) {
      console.log(line);
    }
  });
}

/** `proxy` is the URL of the gRPC-Web proxy. Without it, there are no `fetch` rows. */
async function rowsForServer(
  { name, brokers }: Server,
  transports: readonly Transport[],
  proxy: string | undefined,
  otherConnect: Connect | undefined,
): Promise<Row[]> {
  const rowsForTransport = async (transport: Transport) => {
    if (transport === "workerd") {
      return workerRows(name, brokers);
    }
    if (transport === "fetch") {
      return proxy === undefined ? [] : clientRows(name, { brokers: proxy, transport, gateway: true });
    }
    const otherRows = otherConnect
      ? clientRows(name, { brokers, transport }, otherConnect).map(toOtherCheckoutRow)
      : [];
    return [...clientRows(name, { brokers, transport }), ...otherRows];
  };
  const transportRows = await Promise.all(transports.map(rowsForTransport));
  const interceptorRows = transports.includes("socket")
    ? clientRows(name, { brokers, transport: "socket", interceptors: [(next) => (request) => next(request)] })
    : [];
  return [
    ...transportRows.flat(),
    ...interceptorRows,
    ...stubRows(name, brokers),
    ...(await h2loadRows(name, { brokers })),
  ];
}

/** Starts Envoy in front of each server, configured as in examples/edge/envoy.yaml. */
async function startProxies(servers: readonly Server[], skipped: string[]) {
  const started: { server: Server; url: string; end(): Promise<void> }[] = [];
  if (servers.length > 0 && !findProgram("Envoy")) {
    skipped.push("fetch transport: not run: Envoy is not installed");
  } else {
    for (const server of servers) {
      const port = await freePort();
      const { end } = await startGrpcWebEnvoy(port, server.brokers);
      started.push({ server, url: `http://127.0.0.1:${port}`, end });
    }
  }
  return {
    urlOf: (server: Server) => started.find((proxy) => proxy.server === server)?.url,
    async [Symbol.asyncDispose]() {
      await Promise.all(started.map(({ end }) => end()));
    },
  };
}
