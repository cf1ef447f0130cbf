// Copies the tables of an outbox on SQLite to PostgreSQL. Run it beside orders.db and invoices.db; see README.md.

import { existsSync } from "node:fs";
import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import pg from "pg";

const pool = new pg.Pool({ connectionString: process.env["DATABASE_URL"] });

async function copy(file: string, select: string, insert: string): Promise<void> {
  const rows = existsSync(file) ? new DatabaseSync(file).prepare(`SELECT ${select} ORDER BY rowid`).all() : [];
  for (const row of rows) {
    // PostgreSQL cannot store NUL in text.
    const values = Object.values(row).map((value) => (typeof value === "string" ? value.replaceAll("\0", " ") : value));
    await pool.query(`INSERT INTO ${insert} ON CONFLICT DO NOTHING`, values);
  }
  console.log(`${file}: ${rows.length} rows of ${select}`);
}

await copy("orders.db", "id, customer, total FROM orders", "orders (id, customer, total) VALUES ($1, $2, $3)");
await copy(
  "orders.db",
  "id, payload, created_at / 1000.0, error FROM outbox",
  "outbox (id, payload, created_at, error) VALUES ($1, $2, to_timestamp($3), $4)",
);
await copy("invoices.db", "order_id, total FROM invoices", "invoices (order_id, total) VALUES ($1, $2)");
await pool.end();
