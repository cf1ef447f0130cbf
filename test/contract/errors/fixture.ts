import process from "node:process";
import { type ConnectOptions, connect, type Danube } from "@danube-messaging/client";
import type { Arrivals } from "./arrivals.ts";
import type { Admin, Attempt, ErrorRow, RowContext, Rpc, Setup } from "./row.ts";
import { evaluateAttempt, type Outcome } from "./verify.ts";
import { tapWire } from "./wire.ts";

/** Brokers to run rows against. */
export interface Fixture {
  urls: readonly string[];
  broker: "embedded" | "real";
  setup: Setup;
  /** Options for every client: certificates, and a token with all permissions. */
  options: Partial<ConnectOptions>;
  tokens: RowContext["tokens"];
  persistent: RowContext["persistent"];
  admin: Admin;
  read(topic: string, options: ConnectOptions): Promise<Arrivals>;
  /** Whether the failure is temporary, so that the call must succeed. */
  passes?: boolean;
}

/** The attempt timeout, and the overall timeout of calls that retry until their deadline. */
const callMs = 4_000;
/** A timeout long enough for a busy machine, for calls that settle on their own. */
const longTimeoutMs = 20_000;

/** The transport selected by DANUBE_TEST_TRANSPORT, or `undefined` for the default. */
const transport = (["node", "socket"] as const).find((name) => name === process.env["DANUBE_TEST_TRANSPORT"]);

/** Short delays, so that several retries fit into a test. Recovery "few" takes about half a second. */
const backoff = { initialMs: 10, maxMs: 250 };

/**
 * Runs a row for one RPC and checks the result. `provoke` is the row's trigger or a substitute for it. `armed` is
 * called when the brokers should start returning the response.
 */
export async function runRow(
  row: ErrorRow,
  rpc: Rpc,
  fixture: Fixture,
  provoke: (context: RowContext, rpc: Rpc) => Promise<Attempt>,
  armed: () => void = () => {},
): Promise<Outcome> {
  const clients: Danube[] = [];
  const readers: Arrivals[] = [];
  const wire = tapWire();
  const timesOut = row.recovery === "time" && row.error && !row.isTemporary && !fixture.passes;
  const limitMs = timesOut ? callMs : longTimeoutMs;
  const id = randomId();
  const options: ConnectOptions = { brokers: fixture.urls, transport, onEvent: () => {}, backoff, ...fixture.options };
  const keep = (danube: Danube): Danube => {
    clients.push(danube);
    return danube;
  };
  const context: RowContext = {
    ...fixture,
    wire,
    connect: (tampers = [], overrides = {}) =>
      keep(
        connect({
          ...options,
          sendTimeoutMs: limitMs,
          createTimeoutMs: limitMs,
          attemptTimeoutMs: callMs,
          interceptors: [...(options.interceptors ?? []), wire.interceptor(tampers)],
          ...overrides,
        }),
      ),
    other: () => keep(connect(options)),
    topic: (label = "t") => `/default/${id}-${label}`,
    subject: (label = "s") => `${id}-${label}`,
    async read(topic) {
      const arrivals = await fixture.read(topic, options);
      readers.push(arrivals);
      return arrivals;
    },
    armed,
  };
  try {
    const provoked = await provoke(context, rpc);
    const attempt = { ...provoked, passes: provoked.passes || fixture.passes === true };
    return await evaluateAttempt(row, rpc, wire, attempt, limitMs, (message) => {
      const { topic } = fixture.persistent;
      return anonymous(topic === "" ? message : message.replaceAll(topic, "…"), id);
    });
  } finally {
    for (const reader of readers) {
      reader.close();
    }
    await Promise.all(clients.map((danube) => danube.close({ timeoutMs: 0 })));
  }
}

function randomId(): string {
  return `e${Array.from(crypto.getRandomValues(new Uint8Array(5)), (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}

/** Replaces run-specific names and URLs with `…`. */
function anonymous(message: string, id: string): string {
  return message.replaceAll(new RegExp(`(/default/)?${id}-[\\w-]*`, "g"), "…").replace(/https?:\/\/[\w.-]+:\d+/g, "…");
}
