import { DanubeError, isDanubeError } from "../errors.ts";
import { bytesIn, isTypeError } from "../lib/cross-realm.ts";
import { errorMessage, errorText, syncResult } from "../lib/user-callbacks.ts";
import { isStackOverflow, stackLimit } from "./limits.ts";
import type { Schema } from "./schema.ts";

/** What makes bytes of the values that `send` is given. */
export type Codec<T = never> = Pick<Schema<T, unknown>, "subject" | "encode" | "decode"> & {
  /** What messages are marked with that another program has encoded, where their topic need not have the subject. */
  readonly mark?: SchemaMark | undefined;
};

/** What messages are marked with. */
export interface SchemaMark {
  readonly schemaId: bigint;
  readonly version: number;
}

/** The value does not fit the schema: said here, so nothing was sent. */
export function rejected(subject: string | undefined, why: string, cause?: unknown): DanubeError {
  const what = subject === undefined ? "the schema" : `schema ${subject}`;
  return new DanubeError("SCHEMA_REJECTED", `the message does not fit ${what}: ${why}`, { cause, outcome: "not-sent" });
}

/** Loads what a schema needs. */
export async function prepare(schema: Pick<Schema<never, unknown>, "prepare">): Promise<void> {
  try {
    await schema.prepare?.();
  } catch (cause) {
    throw isTold(cause)
      ? cause
      : new DanubeError("UNSUPPORTED", `the schema could not be prepared: ${errorText(cause)}`, { cause });
  }
}

/** The payload's bytes, which may still be the caller's own. */
export function encode<T>(schema: Codec<T>, payload: T): Uint8Array {
  let bytes: Uint8Array | undefined;
  try {
    const encoded = schema.encode(payload);
    bytes = bytesIn(encoded);
    if (!bytes) {
      syncResult(encoded);
    }
  } catch (cause) {
    if (isStackOverflow(cause)) {
      throw rejected(schema.subject, stackLimit);
    }
    throw isTold(cause) ? cause : rejected(schema.subject, errorMessage(cause), cause);
  }
  if (!bytes) {
    throw new TypeError(`"schema.encode" must give a Uint8Array`);
  }
  return bytes;
}

/** Users are told of these as they are. */
function isTold(error: unknown): boolean {
  return isDanubeError(error) || isTypeError(error);
}
