import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { isObject } from "../../lib/json.ts";

export type Json = null | boolean | number | string | Json[] | JsonObject;
export interface JsonObject {
  [key: string]: Json;
}

export function isCount(value: Json | undefined): value is number {
  return Number.isInteger(value) && Number(value) >= 0;
}

/** The order of Rust's strings. */
export function compareUtf8(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** Serializes a value canonically, with sorted keys and no whitespace. */
export function toCanonicalJson(value: Json): string {
  if (Array.isArray(value)) {
    return `[${value.map(toCanonicalJson).join(",")}]`;
  }
  if (isObject(value)) {
    const keys = Object.keys(value).sort();
    return `{${keys.map((key) => `${JSON.stringify(key)}:${toCanonicalJson(value[key] as Json)}`).join(",")}}`;
  }
  return JSON.stringify(value);
}

export function sha256(text: string): string {
  return `sha256:${createHash("sha256").update(text).digest("hex")}`;
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function fromUtf8(bytes: Uint8Array): string {
  return utf8.decode(bytes);
}

/** Runs `operation`, and prefixes the message of any error with `prefix`, as real brokers do. */
export function withErrorPrefix<T>(prefix: string, operation: () => T): T {
  try {
    return operation();
  } catch (cause) {
    throw new Error(`${prefix}: ${(cause as Error).message}`, { cause });
  }
}
