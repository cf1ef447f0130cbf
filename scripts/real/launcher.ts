import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { isListening } from "../../test/support/external-programs.ts";
import { reservedPort } from "../../test/support/reserved-port.ts";

export interface LaunchOptions {
  /** The name of the log files. */
  name: string;
  /** 1 starts a standalone broker, and more a cluster with shared storage. Default 1. */
  brokers?: number;
  /** Further arguments for `danube up`. */
  flags?: readonly string[];
  /** The settings that have no flag. */
  config?: object;
}

/** Real brokers on loopback. Disposal ends them, and deletes their data. */
export interface LaunchedBrokers extends AsyncDisposable {
  readonly urls: string[];
  /** Has a data folder for each broker, named after its index. */
  readonly folder: string;
  /** Runs the official CLI against the first broker, and resolves with its output. */
  cli(...args: string[]): Promise<string>;
  kill(url: string): Promise<void>;
}

export type Launch = (options: LaunchOptions) => Promise<LaunchedBrokers>;

const host = "127.0.0.1";
const startTimeoutMs = 90_000;
const logFolder = ".test-results/real";

/** Returns a function that starts `binary`. Each broker takes two free ports, from `firstPort` on if that is set. */
export function createLauncher(binary: string, firstPort?: number): Launch {
  let nextPort = firstPort;

  async function freePort(): Promise<number> {
    for (;;) {
      const port = nextPort === undefined ? await reservedPort() : nextPort++;
      if (await isFree(port)) {
        return port;
      }
    }
  }

  return async (options) => {
    const nodes: Node[] = [];
    while (nodes.length < (options.brokers ?? 1)) {
      nodes.push({ port: await freePort(), raftPort: await freePort() });
    }
    return launch(binary, nodes, options);
  };
}

interface Node {
  port: number;
  raftPort: number;
}

async function launch(binary: string, nodes: readonly Node[], options: LaunchOptions): Promise<LaunchedBrokers> {
  const folder = mkdtempSync(join(tmpdir(), "danube-real-"));
  const scheme = options.flags?.includes("--tls-cert") ? "https" : "http";
  const urls = nodes.map(({ port }) => `${scheme}://${host}:${port}`);
  // Nothing is inherited, because the user's variables and contexts may point at production.
  const env = { HOME: folder, NO_COLOR: "1" };
  const logs = nodes.map((_, index) => resolve(logFolder, `${options.name}-${index}.log`));
  const children: ChildProcess[] = [];

  function cleanUp(): void {
    process.off("exit", cleanUp);
    for (const child of children) {
      child.kill("SIGKILL");
    }
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
  process.on("exit", cleanUp);

  const brokers: LaunchedBrokers = {
    urls,
    folder,
    async cli(...args) {
      const cliEnv = { ...env, DANUBE_ENDPOINT: urls[0] };
      return (await promisify(execFile)(binary, args, { cwd: folder, env: cliEnv, timeout: startTimeoutMs })).stdout;
    },
    kill: (url) => kill(children[urls.indexOf(url)] as ChildProcess),
    async [Symbol.asyncDispose]() {
      await Promise.all(children.map(kill));
      cleanUp();
    },
  };

  /** Repeats `check` until it resolves with a truthy value. */
  async function waitUntil(condition: string, check: () => Promise<unknown>): Promise<void> {
    let cause: unknown;
    const hasExited = () => children.some((child) => !isRunning(child));
    for (const endsAt = Date.now() + startTimeoutMs; Date.now() < endsAt && !hasExited(); await sleep(250)) {
      try {
        if (await check()) {
          return;
        }
      } catch (error) {
        cause = error;
      }
    }
    const problem = hasExited() ? "a broker exited" : `${startTimeoutMs / 1_000} s passed`;
    throw new Error(`${problem} before ${condition}; see ${logs.join(", ")}`, { cause });
  }

  try {
    mkdirSync(logFolder, { recursive: true });
    for (const [index, logFile] of logs.entries()) {
      const log = openSync(logFile, "w");
      const child = spawn(binary, upArguments(nodes, index, folder, options), {
        cwd: folder,
        // With several threads, Danube 0.23 can write concurrent messages out of order, which stalls subscriptions.
        env: { ...env, TOKIO_WORKER_THREADS: "1", RUST_LOG: "info,openraft=error" },
        stdio: ["ignore", log, log],
      });
      closeSync(log);
      await once(child, "spawn");
      children.push(child);
    }
    for (const { port } of nodes) {
      await waitUntil(`port ${port} opened`, () => isListening(port));
    }
    if (nodes.length > 1) {
      const storage = (...args: string[]) => brokers.cli("cluster", "storage", ...args);
      await waitUntil("the cluster formed", () => storage("shared-fs", "--root", join(folder, "shared")));
      await waitUntil(
        "every broker used the shared storage",
        async () => (await storage("show")).match(/applied \(shared_fs/g)?.length === nodes.length,
      );
    }
    return brokers;
  } catch (error) {
    await brokers[Symbol.asyncDispose]();
    throw error;
  }
}

function upArguments(nodes: readonly Node[], index: number, folder: string, options: LaunchOptions): string[] {
  const { port, raftPort } = nodes[index] as Node;
  const address = `${host}:${port}`;
  const seeds = nodes.map((node) => `${host}:${node.raftPort}`).join();
  const args = ["up", ...(nodes.length === 1 ? ["standalone"] : ["cluster", "--seed-nodes", seeds])];
  args.push("--data-dir", join(folder, String(index)), "--listen", address, "--raft-port", String(raftPort));
  if (options.config) {
    const file = join(folder, `config-${index}.json`);
    // With a configuration file, the admin API would otherwise listen on the default port.
    writeFileSync(file, JSON.stringify({ ...options.config, admin_addr: address }));
    args.push("--recovery-config", file);
  }
  return [...args, ...(options.flags ?? [])];
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

async function kill(child: ChildProcess): Promise<void> {
  if (isRunning(child)) {
    child.kill("SIGKILL");
    await once(child, "exit");
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
