import process from "node:process";
import { type ConnectOptions, connect, type Danube } from "@danube-messaging/client";
import type { Arrivals } from "./arrivals.ts";
import { judged, type Outcome } from "./judge.ts";
import type { Admin, Attempt, ErrorRow, RowContext, Rpc, Setup } from "./row.ts";
import { tapWire } from "./wire.ts";

/** Brokers to run rows against. */
export interface World {
  urls: readonly string[];
  broker: "embedded" | "real";
  setup: Setup;
  /** What every client is given: certificates, the token of somebody who may do everything. */
  options: Partial<ConnectOptions>;
  tokens: RowContext["tokens"];
  kept: RowContext["kept"];
  admin: Admin;
  read(topic: string, options: ConnectOptions): Promise<Arrivals>;
  /** The trouble is over soon, and the call succeeds. */
  passes?: boolean;
}

/** What an attempt gets, and a call that goes on for as long as it has time. */
const callMs = 4_000;
/** What ends by itself has as long as a busy machine may take. */
const patientMs = 20_000;

/** As DANUBE_TEST_TRANSPORT says, or by the client's own choice. */
const transport = (["node", "socket"] as const).find((name) => name === process.env["DANUBE_TEST_TRANSPORT"]);

/** Waits that are short, so that a few tries fit into a test; those of "few" take about half a second. */
const backoff = { initialMs: 10, maxMs: 250 };

/**
 * Runs a row for one RPC and judges it. `provoke` is the row's own, or another way to the same answer; `armed` is told
 * when the brokers should begin to give it.
 */
export async function runRow(
  row: ErrorRow,
  rpc: Rpc,
  world: World,
  provoke: (context: RowContext, rpc: Rpc) => Promise<Attempt>,
  armed: () => void = () => {},
): Promise<Outcome> {
  const clients: Danube[] = [];
  const readers: Arrivals[] = [];
  const wire = tapWire();
  const limitMs = row.recovery === "time" && row.error && !world.passes ? callMs : patientMs;
  const id = randomId();
  const options: ConnectOptions = { brokers: world.urls, transport, onEvent: () => {}, backoff, ...world.options };
  const keep = (danube: Danube): Danube => {
    clients.push(danube);
    return danube;
  };
  const context: RowContext = {
    ...world,
    wire,
    connect: (tampers = [], more = {}) =>
      keep(
        connect({
          ...options,
          sendTimeoutMs: limitMs,
          createTimeoutMs: limitMs,
          attemptTimeoutMs: callMs,
          interceptors: [...(options.interceptors ?? []), wire.interceptor(tampers)],
          ...more,
        }),
      ),
    other: () => keep(connect(options)),
    topic: (label = "t") => `/default/${id}-${label}`,
    subject: (label = "s") => `${id}-${label}`,
    async read(topic) {
      const arrivals = await world.read(topic, options);
      readers.push(arrivals);
      return arrivals;
    },
    armed,
  };
  try {
    const provoked = await provoke(context, rpc);
    const attempt = { ...provoked, passes: provoked.passes || world.passes === true };
    return await judged(row, rpc, wire, attempt, limitMs, (words) => {
      const { topic } = world.kept;
      return anonymous(topic === "" ? words : words.replaceAll(topic, "…"), id);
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

/** Names and ids of one run mean nothing later. */
function anonymous(words: string, id: string): string {
  return words
    .replaceAll(new RegExp(`(/default/)?${id}-[\\w-]*`, "g"), "…")
    .replace(/\b\d{10,}\b/g, "…")
    .replace(/https?:\/\/[\w.-]+:\d+/g, "…")
    .replace(/\s+/g, " ")
    .trim();
}
