// Tells a bad order from a fault of the database. The error's code cannot: a column's default, a sequence or a trigger
// fails with the same codes as a caller's value, and a caller never repeats an order that gets status 400.

import pg from "pg";
import type { Order } from "./config.ts";
import { query } from "./postgres.ts";

/** The columns of `orders` whose values come from the caller. */
const columns = ["id", "customer", "total"] as const;

/** Whether the order's own values are certainly the reason why it was not stored. */
export async function isCausedByOrder(error: unknown, order: Order): Promise<boolean> {
  if (isDataException(error)) return hasUnfitValue(order);
  if (!(error instanceof pg.DatabaseError) || error.table !== "orders") return false;
  const blamed = error.column ? [error.column] : await columnsOf(error.constraint);
  return blamed.length > 0 && blamed.every((name) => columns.some((column) => column === name));
}

/** Such an error names no column. Examples are a NUL character, a long text, and a number that is out of range. */
function isDataException(error: unknown): boolean {
  return error instanceof pg.DatabaseError && /^22/.test(error.code ?? "");
}

/** Converts the values to the types of their columns, which runs no default and no trigger. */
function hasUnfitValue(order: Order): Promise<boolean> {
  const values = columns.map((column) => order[column]);
  const sql = "SELECT json_populate_record(NULL::orders, json_object($1::text[], $2::text[]))";
  return query(sql, [columns, values]).then(() => false, isDataException);
}

async function columnsOf(constraint: string | undefined): Promise<string[]> {
  const rows = await query<{ attname: string }>(
    `SELECT attname FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY (conkey)
    WHERE conrelid = 'orders'::regclass AND conname = $1`,
    [constraint],
  );
  return rows.map(({ attname }) => attname);
}
