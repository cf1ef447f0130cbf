// Writes messages to an SQLite database, one transaction per batch. Messages are acknowledged after the commit.
// Run it with: node examples/consumer/database.ts events.db

import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { setTimeout } from "node:timers";
import { connect, type Message } from "@danube-messaging/client";

const database = new DatabaseSync(process.argv[2] ?? "events.db");
// Wait for other readers and writers of the file. Without this, a commit fails immediately if the file is locked.
database.exec("PRAGMA busy_timeout = 5000");
database.exec("CREATE TABLE IF NOT EXISTS events (id TEXT PRIMARY KEY, at TEXT, text TEXT)");
// A redelivered message has the same ID, so the insert is idempotent. Another subscription needs its own table.
const insert = database.prepare("INSERT INTO events (id, at, text) VALUES (?, ?, ?) ON CONFLICT (id) DO NOTHING");

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
try {
  const events = await danube.subscribe({
    topic: "/default/inserts",
    subscription: "database",
    type: "exclusive",
    create: { dispatch: "reliable" },
    deadLetter: "/default/dead-inserts",
  });
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.on(signal, events.stop);
  }
  console.log("waiting for events");

  // A batch is acknowledged when the loop requests the next one.
  for await (const batch of events.batches({ limit: 500 })) {
    database.exec("BEGIN");
    const stored = batch.filter(store);
    database.exec("COMMIT");
    console.log(`${stored.length} stored`);
  }
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await danube.close();
  database.close();
  // PM2 would keep the process alive.
  setTimeout(() => process.exit(), 1_000).unref();
}

/** A row that violates a constraint is dead-lettered after four attempts. Any other error keeps the whole batch. */
function store({ id, publishedAt, text, nack }: Message): boolean {
  try {
    insert.run(id, publishedAt.toISOString(), text());
    return true;
  } catch (error) {
    if (!String(error).includes("constraint failed")) throw error;
    console.error(`${id}: ${error}`);
    nack();
    return false;
  }
}
