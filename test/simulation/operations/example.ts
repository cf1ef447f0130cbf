// Runs examples/service/consumer.ts, unmodified, in a simulated process.

import { EventEmitter } from "node:events";
import * as zod from "zod";
import type * as database from "../../../examples/service/database.ts";
import type { Danube } from "../../../src/entries/main.ts";
import { compileExample } from "../harness/compile-example.ts";
import type { Application, ClientOptions } from "../harness/process.ts";

export interface Host {
  readonly env: Record<string, string | undefined>;
  readonly database: Pick<typeof database, "saveInvoice" | "saveDeadLetter" | "isDatabaseDown">;
  readTokenFile(): string;
  connect(options: ClientOptions): Danube;
}

export interface RunningExample {
  /** Sends a signal, such as SIGTERM. */
  signal(name: string): void;
  /** Whether the process responds with 200. */
  probe(path: "/ready" | "/live"): boolean;
}

const evaluate = await compileExample("./examples/service/consumer.ts", /^[^./]|database/);

export function startExample(app: Application, host: Host): RunningExample {
  const process = Object.assign(new EventEmitter(), { env: host.env, exit: () => app.kill() });
  let onRequest: (request: object, response: object) => void;
  const imports = {
    "@danube-messaging/client": { ...app.modules, connect: host.connect },
    "@danube-messaging/client/admin": { connectAdmin: app.modules.connectAdmin },
    "./database.ts": { checkDatabase: async () => {}, ...host.database },
    "node:fs/promises": { readFile: async () => host.readTokenFile() },
    "node:http": { createServer: (listener: typeof onRequest) => ({ listen: () => (onRequest = listener) }) },
    "node:process": process,
    "node:timers": {
      setTimeout: (callback: () => void, ms: number) => ({ unref: () => app.sleep(ms).then(callback) }),
    },
    "node:timers/promises": { setTimeout: (ms: number) => app.sleep(ms) },
    zod,
  };
  // The application records the warnings as events.
  evaluate(imports, { console: { log() {}, warn() {}, error: (text: string) => app.output.push(text) } });
  return {
    signal: (name) => void app.sleep(0).then(() => process.emit(name)),
    probe(url) {
      let isOk = false;
      if (app.state === "running") {
        onRequest({ url }, { writeHead: (status: number) => ({ end: () => (isOk = status === 200) }) });
      }
      return isOk;
    },
  };
}
