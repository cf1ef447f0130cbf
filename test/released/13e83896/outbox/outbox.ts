// The publisher's database. Replace this file with the same functions for your own.

import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import type { Order } from "./config.ts";

type Row = { id: string; payload: string; sends: number };
type Status = { oldestMs: number; failed: number };

const database = new DatabaseSync(process.env["DATABASE_FILE"] ?? "orders.db");
database.exec(`PRAGMA busy_timeout = 1000; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
  CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, customer TEXT, total REAL);
  CREATE TABLE IF NOT EXISTS outbox (
    id TEXT PRIMARY KEY, payload TEXT, created_at INT, sent_at INT, sends INT DEFAULT 0, error TEXT)`);

/** Stores the order and its outbox row in one transaction. Does nothing if the order is already stored. */
export async function saveOrder(order: Order): Promise<void> {
  const { id, customer, total } = order;
  database.exec("BEGIN IMMEDIATE");
  try {
    if (
      database.prepare("INSERT INTO orders VALUES (?, ?, ?) ON CONFLICT DO NOTHING").run(id, customer, total).changes
    ) {
      database
        .prepare("INSERT INTO outbox (id, payload, created_at) VALUES (?, ?, ?)")
        .run(id, JSON.stringify(order), Date.now());
    }
    database.exec("COMMIT");
  } catch (error) {
    database.exec("ROLLBACK");
    throw error;
  }
}

/** Of the oldest `window` rows, returns those that are new or were last sent before `sentBefore`, and marks them as sent. */
export async function takeDue(window: number, sentBefore: number): Promise<Row[]> {
  const update = database.prepare(`UPDATE outbox SET sent_at = :now, sends = sends + 1
    WHERE rowid IN (SELECT rowid FROM outbox WHERE error IS NULL ORDER BY rowid LIMIT :window)
    AND (sent_at IS NULL OR sent_at < :sentBefore) RETURNING id, payload, sends`);
  return update.all({ now: Date.now(), window, sentBefore }) as Row[];
}

export async function markConfirmed(id: string): Promise<void> {
  database.prepare("DELETE FROM outbox WHERE id = ?").run(id);
}

/** The row is not sent again until you set its `error` to NULL. */
export async function markFailed(id: string, error: string): Promise<void> {
  database.prepare("UPDATE outbox SET error = ?, sent_at = NULL WHERE id = ?").run(error, id);
}

/** Returns the age of the oldest row that awaits a receipt, and the number of failed rows. */
export async function readStatus(): Promise<Status> {
  const query = database.prepare(`SELECT count(error) AS failed,
    coalesce(? - min(created_at) FILTER (WHERE error IS NULL), 0) AS oldestMs FROM outbox`);
  return query.get(Date.now()) as Status;
}
