// Reads the order of a POST request.

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { type Order, schema } from "./config.ts";

const maxBodyBytes = 1024 * 1024;

/**
 * Resolves with the schema's input, which is what you publish. A transform could make a parsed order an invalid input.
 * Rejects if the body is not an order. Discards the rest of a large body, so that its caller gets the response.
 */
export async function readInput(request: IncomingMessage): Promise<object | 413 | 500> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request) {
    size += chunk.length;
    if (size <= maxBodyBytes) chunks.push(chunk);
  }
  if (size > maxBodyBytes) return 413;
  const input = JSON.parse(new TextDecoder().decode(Buffer.concat(chunks)), keepDigits);
  try {
    parseOrder(input);
    return input;
  } catch (error) {
    // This throws too if the caller is at fault. Otherwise, the schema has a transform that `send` refuses.
    schema.decode?.(Buffer.from(JSON.stringify(input)));
    console.error(`a valid order cannot be published: ${(error as Error).message}`);
    return 500;
  }
}

/** Returns the order as consumers receive it. Unlike `Order.parse`, this reads a bigint or a date from a string. */
export function parseOrder(input: object): Order {
  return schema.decode?.(schema.encode(input)) as Order;
}

/** Distinguishes a repeated request from a different order. Spacing and the sequence of members do not count. */
export function digestOf(input: object): string {
  return createHash("sha256").update(JSON.stringify(input, sortMembers)).digest("hex").slice(0, 16);
}

/** An integer above 2^53 would be rounded, so it becomes a string, which a bigint accepts and a number rejects. */
function keepDigits(_: string, value: unknown, context?: { source?: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source : value;
}

function sortMembers(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
