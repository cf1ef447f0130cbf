import { spawn } from "node:child_process";
import process from "node:process";
import { startBrokerProcess } from "../scripts/embedded.ts";
import { environment, run } from "../scripts/run.ts";
import { listedIn } from "../src/cluster/routing/brokers-option.ts";
import { cargo } from "./cargo.ts";

export type ServerName = "plain" | "broker";

/** A server to benchmark against. */
export interface Server {
  readonly name: ServerName;
  /** Human-readable description. */
  readonly what: string;
  readonly brokers: string[];
}

export interface ServerOptions {
  /** Number of threads of the plain server. Default: one per core. */
  serverThreads: number | undefined;
}

/** Runs `work` with the requested servers that are available. `notRun` explains why any others were skipped. */
export async function withServers<T>(
  wanted: readonly ServerName[],
  options: ServerOptions,
  work: (servers: Server[], notRun: string[]) => Promise<T>,
): Promise<T> {
  const [first, ...rest] = wanted;
  if (!first) {
    return work([], []);
  }
  const withFirst = (server: Server) =>
    withServers(rest, options, (servers, notRun) => work([server, ...servers], notRun));
  if (first === "broker") {
    return withBroker(withFirst);
  }
  const program = await cargo("plain-server");
  if ("missing" in program) {
    const line = `plain gRPC server: not run: ${program.missing}`;
    return withServers(rest, options, (servers, notRun) => work(servers, [line, ...notRun]));
  }
  return withPlain(program.path, options, withFirst);
}

/** Runs `work` with the brokers in DANUBE_TEST_URL, or with an embedded broker in a separate process. */
export async function withBroker<T>(work: (server: Server) => Promise<T>): Promise<T> {
  const given = process.env["DANUBE_TEST_URL"];
  if (given) {
    return work({ name: "broker", what: `brokers at ${given}`, brokers: listedIn(given) });
  }
  await build();
  await using embedded = await startBrokerProcess();
  return await work({ name: "broker", what: "embedded broker", brokers: embedded.urls });
}

let built: Promise<void> | undefined;

/** Builds dist/ once. The CLI runs from it, and it is the code that users install. */
export function build(): Promise<void> {
  built ??= run("node", ["scripts/build.js"]).then(({ code, output }) => {
    if (code !== 0) {
      throw new Error(output);
    }
  });
  return built;
}

async function withPlain<T>(
  path: string,
  { serverThreads = 0 }: ServerOptions,
  work: (server: Server) => Promise<T>,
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
    return await work({ name: "plain", what: `plain gRPC server (tonic${threads})`, brokers: [url] });
  } finally {
    child.kill("SIGTERM");
  }
}
