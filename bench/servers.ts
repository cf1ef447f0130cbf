import { spawn } from "node:child_process";
import process from "node:process";
import { startBrokerProcess } from "../scripts/embedded.ts";
import { environment, run } from "../scripts/run.ts";
import { splitAddresses } from "../src/cluster/routing/brokers-option.ts";
import { cargoBuild } from "./cargo.ts";

export type ServerName = "plain" | "broker";

/** A server to benchmark against. */
export interface Server {
  readonly name: ServerName;
  /** Human-readable description. */
  readonly description: string;
  readonly brokers: string[];
}

export interface ServerOptions {
  /** Number of threads of the plain server. Default: one per core. */
  serverThreads: number | undefined;
}

/** Runs `callback` with the requested servers that are available. `skipped` explains why any others were skipped. */
export async function withServers<T>(
  names: readonly ServerName[],
  options: ServerOptions,
  callback: (servers: Server[], skipped: string[]) => Promise<T>,
): Promise<T> {
  const [first, ...rest] = names;
  if (!first) {
    return callback([], []);
  }
  const withFirst = (server: Server) =>
    withServers(rest, options, (servers, skipped) => callback([server, ...servers], skipped));
  if (first === "broker") {
    return withBroker(withFirst);
  }
  const program = await cargoBuild("plain-server");
  if ("missing" in program) {
    const line = `plain gRPC server: not run: ${program.missing}`;
    return withServers(rest, options, (servers, skipped) => callback(servers, [line, ...skipped]));
  }
  return withPlainServer(program.path, options, withFirst);
}

/** Runs `callback` with the brokers in DANUBE_TEST_URL, or with an embedded broker in a separate process. */
export async function withBroker<T>(callback: (server: Server) => Promise<T>): Promise<T> {
  const urls = process.env["DANUBE_TEST_URL"];
  if (urls) {
    return callback({ name: "broker", description: `brokers at ${urls}`, brokers: splitAddresses(urls) });
  }
  await build();
  await using embedded = await startBrokerProcess();
  return await callback({ name: "broker", description: "embedded broker", brokers: embedded.urls });
}

let buildPromise: Promise<void> | undefined;

/** Builds dist/ once. The CLI runs from it, and it is the code that users install. */
export function build(): Promise<void> {
  buildPromise ??= run("node", ["scripts/build.js"]).then(({ code, output }) => {
    if (code !== 0) {
      throw new Error(output);
    }
  });
  return buildPromise;
}

async function withPlainServer<T>(
  path: string,
  { serverThreads = 0 }: ServerOptions,
  callback: (server: Server) => Promise<T>,
): Promise<T> {
  const args = ["0", String(serverThreads)];
  const child = spawn(path, args, { env: environment(), stdio: ["ignore", "pipe", "inherit"] });
  try {
    const url = await new Promise<string>((resolve, reject) => {
      child.stdout.once("data", (chunk: Buffer) => resolve(chunk.toString().trim()));
      child.once("error", reject);
      child.once("exit", (code) => reject(new Error(`the plain server exited with code ${code}`)));
    });
    const threads = serverThreads > 0 ? `, threads: ${serverThreads}` : "";
    return await callback({ name: "plain", description: `plain gRPC server (tonic${threads})`, brokers: [url] });
  } finally {
    child.kill("SIGTERM");
  }
}
