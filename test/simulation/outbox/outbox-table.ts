// Stands in for examples/outbox/outbox.ts, because PostgreSQL cannot run in simulated time.

import type { DatabaseSync } from "node:sqlite";
import type { Order } from "../../../examples/outbox/config.ts";
import type * as real from "../../../examples/outbox/outbox.ts";

export function outboxOn(database: DatabaseSync, now: () => number): typeof real {
  database.exec(`CREATE TABLE IF NOT EXISTS outbox (
    id TEXT PRIMARY KEY, payload TEXT, created_at INT, sent_at INT, sends INT DEFAULT 0, error TEXT)`);
  const query = async (sql: string, ...values: (string | number)[]) => database.prepare(sql).all(...values) as never[];
  return {
    async checkDatabase() {},
    async saveOrder(order) {
      await query(
        "INSERT INTO outbox (id, payload, created_at) VALUES (?, ?, ?)",
        (order as Order).id,
        JSON.stringify(order),
        now(),
      );
      return "stored";
    },
    takeDue: ({ window, limit, intervalMs, sentBefore = Number.POSITIVE_INFINITY }) =>
      query(
        `WITH oldest AS (SELECT rowid AS position, sent_at FROM outbox WHERE error IS NULL ORDER BY rowid LIMIT ?)
        UPDATE outbox SET sent_at = ?, sends = sends + 1 WHERE rowid IN (
          SELECT position FROM oldest WHERE sent_at IS NULL OR sent_at < ? ORDER BY sent_at NULLS FIRST, position
          LIMIT max(0, ? - (SELECT count(*) FROM oldest WHERE sent_at >= ?))
        ) RETURNING id, payload, sends, CAST(sent_at AS TEXT) AS sentAt`,
        window,
        now(),
        Math.min(now() - intervalMs, sentBefore),
        limit,
        now() - intervalMs,
      ),
    async markConfirmed(id) {
      await query("DELETE FROM outbox WHERE id = ?", id);
    },
    async markFailed(id, error) {
      await query("UPDATE outbox SET error = ?, sent_at = NULL WHERE id = ?", error, id);
    },
    async readStatus() {
      const sql = `SELECT count(error) AS failed,
        coalesce(? - min(created_at) FILTER (WHERE error IS NULL), 0) AS oldestMs FROM outbox`;
      return (await query(sql, now()))[0] as never;
    },
  };
}
