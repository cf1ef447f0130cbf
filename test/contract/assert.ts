// Runtime-independent assertions, because the contract suite also runs where node:assert is not available.

import { sleep } from "../support/sleep.ts";

class AssertionError extends Error {
  override readonly name: string = "AssertionError";
}

export function ok(value: unknown, label: string): asserts value {
  if (!value) {
    throw new AssertionError(`expected ${label}`);
  }
}

export function equal<T>(actual: T, expected: T, label = "value"): void {
  if (show(actual) !== show(expected)) {
    throw new AssertionError(`${label}: expected ${show(expected)}, got ${show(actual)}`);
  }
}

/** Returns the error that `promise` rejects with. Throws if it resolves. */
export async function rejection(promise: Promise<unknown>): Promise<Error> {
  try {
    await promise;
  } catch (error) {
    ok(error instanceof Error, `an Error, got ${String(error)}`);
    return error;
  }
  throw new AssertionError("expected a rejection, but the promise resolved");
}

/** The `code` of the DanubeError that `promise` rejects with. */
export async function codeOf(promise: Promise<unknown>): Promise<string> {
  const error = await rejection(promise);
  return (error as { code?: string }).code ?? `${error.name}: ${error.message}`;
}

function show(value: unknown): string {
  return JSON.stringify(normalize(value)) ?? String(value);
}

/** Converts a value to JSON-serializable data, bypassing `toJSON` so that a bigint differs from a string. */
function normalize(value: unknown): unknown {
  if (typeof value === "bigint") {
    return `${value}n`;
  }
  if (typeof value !== "object" || value === null) {
    return value;
  }
  return Array.isArray(value) || value instanceof Uint8Array
    ? Array.from(value as unknown[], normalize)
    : Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, normalize(inner)]));
}

/** Polls until `read` returns `expected`, because a broker applies the changes of the others a moment later. */
export async function eventually<T>(read: () => Promise<T>, expected: T, label: string): Promise<void> {
  for (let attempt = 0; attempt < 200 && JSON.stringify(await read()) !== JSON.stringify(expected); attempt++) {
    await sleep(50);
  }
  equal(await read(), expected, label);
}
