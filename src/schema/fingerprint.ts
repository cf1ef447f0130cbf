import { toHex } from "../lib/bytes.ts";
import { normalizeAvro } from "./avro/canonical-form.ts";
import { readExact, writeExact } from "./exact-json.ts";
import type { SchemaType } from "./schema.ts";

// Brokers list the versions of a subject with fingerprints instead of definitions, and reading a definition requires a
// cluster-wide schema permission. The client therefore finds a version by computing the same fingerprint as the broker.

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
  if (type === "protobuf") {
    return definition;
  }
  const schema = readExact(definition);
  return writeExact(type === "avro" ? normalizeAvro(schema, undefined) : schema);
}
