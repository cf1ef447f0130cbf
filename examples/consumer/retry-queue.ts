// Posts each event to a webhook, with its key as the tenant. A failed event waits for its retry in SQLite instead of in
// the broker's window, so a failing tenant does not block the others. Events can arrive twice, and out of order.
// Run it with: node examples/consumer/retry-queue.ts WEBHOOK_URL retries.db
//
// The file has the only copy of those events. Give each replica its own, on a disk that outlives it.

import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { setTimeout } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@danube-messaging/client";

type TenantEvent = { id: string; key?: string | undefined; bytes: Uint8Array };
type Retry = TenantEvent & { failures: number };

const [webhook = "", file = "retries.db"] = process.argv.slice(2);
if (!URL.canParse(webhook)) throw new Error("usage: retry-queue.ts WEBHOOK_URL [FILE]");

/** Keep this short. It is how long a tenant that starts to hang can delay the others. */
const timeoutMs = 2_000;

const database = new DatabaseSync(file);
database.exec(`
  PRAGMA busy_timeout = 5000;
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = FULL;
  CREATE TABLE IF NOT EXISTS retries (id TEXT PRIMARY KEY, key TEXT, bytes BLOB, failures INTEGER, due INTEGER);
  CREATE INDEX IF NOT EXISTS retries_due ON retries (due);
`);
const upsert = database.prepare(
  "INSERT OR REPLACE INTO retries (id, key, bytes, failures, due) VALUES (?, ?, ?, ?, ?)",
);
const selectDue = database.prepare("SELECT * FROM retries WHERE due <= ? ORDER BY due LIMIT 50");
const remove = database.prepare("DELETE FROM retries WHERE id = ?");

/** The tenants whose last delivery failed. */
const failing = new Set<string>();

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
let isRunning = true;
try {
  const events = await danube.subscribe({
    topic: "/default/tenant-events",
    subscription: "webhooks",
    create: { dispatch: "reliable" },
    // The client acknowledges the message only after this has stored it.
    deadLetter: (message) => schedule(message, 1),
  });
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.on(signal, events.stop);
  }
  console.log("waiting for events");

  // A retry, or a wait for an earlier event of the same tenant, would occupy one of the 10 slots.
  const consuming = events.run(firstAttempt, {
    concurrency: 10,
    retries: 0,
    order: "none",
    handlerTimeoutMs: timeoutMs,
  });
  await Promise.all([consuming.finally(() => (isRunning = false)), retryDueEvents()]);
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await danube.close();
  database.close();
  // PM2 would keep the process alive.
  setTimeout(() => process.exit(), 1_000).unref();
}

/** Calls that hang would fill the window too, so a failing tenant's events go straight to the queue. */
function firstAttempt(event: TenantEvent, { signal }: { signal: AbortSignal }): Promise<void> | void {
  return failing.has(event.key ?? "") ? schedule(event, 1) : deliver(event, signal);
}

async function deliver({ id, key = "", bytes }: TenantEvent, signal: AbortSignal): Promise<void> {
  const url = new URL(webhook);
  url.searchParams.set("tenant", key);
  url.searchParams.set("id", id);
  try {
    const response = await fetch(url, { method: "POST", body: bytes.slice(), redirect: "error", signal });
    await response.body?.cancel();
    if (!response.ok) throw new Error(`the webhook responded with ${response.status}`);
    failing.delete(key);
  } catch (error) {
    console.error(`event ${id} of tenant ${key} failed: ${error}`);
    failing.add(key);
    throw error;
  }
}

/** The delay doubles from a second to five minutes. No event is ever discarded. */
function schedule({ id, key = "", bytes }: TenantEvent, failures: number): void {
  upsert.run(id, key, bytes, failures, Date.now() + Math.min(500 * 2 ** failures, 300_000));
}

async function retryDueEvents(): Promise<void> {
  while (isRunning) {
    const due = selectDue.all(Date.now()) as Retry[];
    await (due.length > 0 ? Promise.all(due.map(retry)) : sleep(250));
  }
}

/** The row stays until the delivery has succeeded, so a crash can repeat an event, but cannot lose it. */
function retry(event: Retry): Promise<void> {
  return deliver(event, AbortSignal.timeout(timeoutMs)).then(
    () => void remove.run(event.id),
    () => schedule(event, event.failures + 1),
  );
}
