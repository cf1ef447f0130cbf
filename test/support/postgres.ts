// Runs a real PostgreSQL on loopback.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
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
}

const nobody = 65_534;

export async function startPostgres(): Promise<Postgres> {
  const folder = mkdtempSync(join(tmpdir(), "danube-postgres-"));
  // PostgreSQL does not run as root.
  const options = { cwd: folder, ...(process.getuid?.() === 0 && { uid: nobody, gid: nobody }) };
  if (options.uid) {
    chownSync(folder, nobody, nobody);
  }
  await promisify(execFile)(
    "initdb",
    ["--no-sync", "-D", "data", "-U", "postgres", "-A", "trust", "-E", "UTF8"],
    options,
  );
  const port = await freePort();
  let server: ChildProcess | undefined;

  const postgres: Postgres = {
    url: `postgres://postgres@127.0.0.1:${port}/postgres`,
    async query(sql) {
      const client = new pg.Client(postgres.url).on("error", () => {});
      await client.connect();
      return (await client.query(sql).finally(() => client.end())).rows;
    },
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
    async [Symbol.asyncDispose]() {
      await postgres.stop();
      rmSync(folder, { recursive: true });
    },
  };
  await postgres.start();
  return postgres;
}
