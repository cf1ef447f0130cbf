import { avroForm } from "./avro/form.ts";
import { readExact, writeExact } from "./exact-json.ts";
import type { SchemaType } from "./schema.ts";

// Brokers list the versions of a subject with the fingerprints of their definitions, and not the definitions. Those are told to
// clients that may see the schemas of the whole cluster; so a version is found by the fingerprint that brokers make of a definition.

/** The fingerprint that brokers give to a definition; `undefined` where it cannot be known here. */
export async function fingerprintOf(type: SchemaType, definition: string): Promise<string | undefined> {
  // Pages that came without TLS have no digests.
  const { subtle } = crypto as { subtle?: SubtleCrypto };
  try {
    const text = new TextEncoder().encode(fingerprinted(type, definition));
    const digest = subtle && new Uint8Array(await subtle.digest("SHA-256", text));
    return digest && `sha256:${Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
  } catch {
    return undefined;
  }
}

/** The text that brokers make the fingerprint of. Throws for a definition that is none. */
export function fingerprinted(type: SchemaType, definition: string): string {
  if (type === "protobuf") {
    return definition;
  }
  const schema = readExact(definition);
  return writeExact(type === "avro" ? avroForm(schema, undefined) : schema);
}
