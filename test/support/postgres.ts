// Runs a real PostgreSQL, with an optional standby and PgBouncer, on loopback.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import pg from "pg";
import { vi } from "vitest";
import { freePort } from "./external-programs.ts";

export interface Postgres extends AsyncDisposable {
  readonly url: string;
  /** Runs a statement on a connection of its own. */
  query(sql: string): Promise<Record<string, unknown>[]>;
  start(): Promise<void>;
  stop(): Promise<void>;
  /** Starts a copy that every commit then waits for. */
  startStandby(): Promise<Postgres>;
  /** Starts PgBouncer in transaction mode, and returns its URL for `user`. It ends with the server. */
  startPooler(user: string): Promise<string>;
}

const nobody = 65_534;

export function startPostgres(): Promise<Postgres> {
  return startServer("initdb", ["-U", "postgres", "-A", "trust", "-E", "UTF8"]);
}

/** `command` creates the server's files. */
async function startServer(command: string, commandArgs: string[]): Promise<Postgres> {
  const folder = mkdtempSync(join(tmpdir(), "danube-postgres-"));
  // PostgreSQL does not run as root.
  const options = { cwd: folder, ...(process.getuid?.() === 0 && { uid: nobody, gid: nobody }) };
  if (options.uid) {
    chownSync(folder, nobody, nobody);
  }
  await promisify(execFile)(command, ["--no-sync", "-D", "data", ...commandArgs], options);
  const port = await freePort();
  let server: ChildProcess | undefined;
  let pooler: ChildProcess | undefined;

  const postgres: Postgres = {
    url: `postgres://postgres@127.0.0.1:${port}/postgres`,
    query: (sql) => queryAt(postgres.url, sql),
    async start() {
      const args = ["-D", "data", "-h", "127.0.0.1", "-p", String(port), "-k", "", "-c", "fsync=off"];
      server = spawn("postgres", args, { ...options, stdio: "ignore" });
      await vi.waitFor(() => postgres.query("SELECT 1"), { timeout: 60_000 });
    },
    async stop() {
      if (server?.kill("SIGINT")) {
        await once(server, "exit");
      }
    },
    async startStandby() {
      const standby = await startServer("pg_basebackup", ["-d", postgres.url, "-R", "-c", "fast"]);
      await postgres.query("ALTER SYSTEM SET synchronous_standby_names = '*'");
      await postgres.query("SELECT pg_reload_conf()");
      const synchronous = () => postgres.query("SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'");
      await vi.waitUntil(async () => (await synchronous()).length > 0, { timeout: 60_000 });
      return standby;
    },
    async startPooler(user) {
      const poolerPort = await freePort();
      const settings = `[databases]
* = host=127.0.0.1 port=${port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${poolerPort}
unix_socket_dir =
auth_type = trust
auth_file = users
pool_mode = transaction
`;
      writeFileSync(join(folder, "pooler.ini"), settings);
      writeFileSync(join(folder, "users"), `"${user}" ""\n`);
      pooler = spawn("pgbouncer", ["pooler.ini"], { ...options, stdio: "ignore" });
      const url = `postgres://${user}@127.0.0.1:${poolerPort}/postgres`;
      await vi.waitFor(() => queryAt(url, "SELECT 1"), { timeout: 60_000 });
      return url;
    },
    async [Symbol.asyncDispose]() {
      pooler?.kill("SIGKILL");
      await postgres.stop();
      rmSync(folder, { recursive: true });
    },
  };
  await postgres.start();
  return postgres;
}

async function queryAt(url: string, sql: string): Promise<Record<string, unknown>[]> {
  const client = new pg.Client(url).on("error", () => {});
  await client.connect();
  return (await client.query(sql).finally(() => client.end())).rows;
}
