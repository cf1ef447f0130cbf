import { toHex } from "../lib/bytes.ts";
import { normalizeAvro } from "./avro/canonical-form.ts";
import { readExact, writeExact } from "./exact-json.ts";
import type { SchemaType } from "./schema.ts";

// Brokers identify a version by the fingerprint of its definition, and add no version for a fingerprint that they know.

/**
 * Computes the fingerprint that brokers assign to a definition. Returns `undefined` if the definition is invalid or Web
 * Crypto is unavailable.
 */
export async function fingerprintOf(type: SchemaType, definition: string): Promise<string | undefined> {
  // Browsers have no `crypto.subtle` on pages served without TLS.
  const { subtle } = crypto as { subtle?: SubtleCrypto };
  try {
    const text = new TextEncoder().encode(toCanonicalText(type, definition));
    const digest = subtle && new Uint8Array(await subtle.digest("SHA-256", text));
    return digest && `sha256:${toHex(digest)}`;
  } catch {
    return undefined;
  }
}

/** The canonical text that brokers hash. Throws for an invalid definition. */
export function toCanonicalText(type: SchemaType, definition: string): string {
  const schema = readExact(definition);
  return writeExact(type === "avro" ? normalizeAvro(schema, undefined) : schema);
}
