// Deploys a generated change, and reads older messages with its new schema.

import { inspect } from "node:util";
import { vi } from "vitest";
import {
  connect,
  DanubeError,
  type RegisteredSchema,
  registerSchema,
  type Schema,
  type Schemas,
} from "../../../../src/entries/main.ts";
import { fingerprintOf } from "../../../../src/schema/fingerprint.ts";
import type { Change } from "./change.ts";

export type Outcome = { verdict: "invalid" | "refused" | "warned" | "approved"; misread?: string | undefined };

const samples = 20;

/** A registry with one version. It accepts everything, so that a broker's own checks hide no wrong approval. */
async function registryWith({ type = "bytes", definition = "" }: Schema<never, unknown>): Promise<Schemas> {
  const fingerprint = await fingerprintOf(type, definition);
  const latest = {
    subject: "s",
    version: 1,
    compatibility: "backward",
    type,
    definition,
    fingerprint,
  } as RegisteredSchema;
  const registration = { schemaId: 1n, version: 2, isNewVersion: true, fingerprint: "" };
  return {
    latest: async () => latest,
    versions: async () => [latest],
    register: async () => registration,
  } as unknown as Schemas;
}

export async function deploy(change: Change): Promise<Outcome> {
  let before: Schema<unknown, unknown>;
  let after: Schema<unknown, unknown>;
  try {
    [before, after] = change.create();
  } catch {
    return { verdict: "invalid" };
  }
  using warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  const danube = { ...connect("http://127.0.0.1:1"), schemas: await registryWith(before) };
  try {
    await registerSchema(danube, after);
  } catch (error) {
    if (!(error instanceof DanubeError)) {
      throw error;
    }
    return { verdict: "refused" };
  }
  const unchecked = warn.mock.calls.map(String).find((warning) => warning.includes("not compared"));
  if (unchecked) {
    throw new Error(unchecked);
  }
  return warn.mock.calls.length > 0
    ? { verdict: "warned" }
    : { verdict: "approved", misread: await findMisread(change, before, after) };
}

async function findMisread(
  change: Change,
  before: Schema<unknown, unknown>,
  after: Schema<unknown, unknown>,
): Promise<string | undefined> {
  await Promise.all([before.prepare?.(), after.prepare?.()]);
  const decode = after.decodeWith?.(before.definition as string) ?? after.decode;
  for (let i = 0; i < samples; i++) {
    const value = change.sample();
    const sent = attempt(() => before.encode(value));
    const expected = sent instanceof Error ? sent : attempt(() => before.decode?.(sent));
    if (!(sent instanceof Error || expected instanceof Error)) {
      const actual = attempt(() => decode?.(sent));
      if (actual instanceof Error || !change.isSameMeaning(expected, actual)) {
        const show = (reading: unknown) =>
          reading instanceof Error ? reading.message : inspect(reading, { depth: 9, breakLength: 500 });
        return `${show(expected)}\nis read as\n${show(actual)}`;
      }
    }
  }
  return undefined;
}

function attempt<T>(operation: () => T): T | Error {
  try {
    return operation();
  } catch (error) {
    return error as Error;
  }
}
