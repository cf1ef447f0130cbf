// Brokers 0.15.1 and earlier return their internal record of a definition instead of the registered text: `"String"` or
// `{"JsonSchema":{"raw_schema":"…","fingerprint":"…"}}`.

const decoder = /* @__PURE__ */ new TextDecoder();

/**
 * Extracts the registered definition from the internal record that a broker returns. Returns `""` for schema types that
 * have no definition. A response that is not such a record is returned unchanged.
 */
export function unwrapDefinition(response: Uint8Array): string {
  const text = decoder.decode(response);
  const parsed = tryParseJson(text);
  if (parsed === "Bytes" || parsed === "String" || parsed === "Number") {
    return "";
  }
  const record = extractRawDefinition(parsed);
  return record === undefined ? text : record;
}

function extractRawDefinition(parsed: unknown): string | undefined {
  if (typeof parsed !== "object" || parsed === null) {
    return undefined;
  }
  const [[kind, record] = [], ...rest] = Object.entries(parsed) as [string, unknown][];
  const field = kind === "Avro" || kind === "JsonSchema" ? "raw_schema" : kind === "Protobuf" ? "raw_proto" : undefined;
  if (field === undefined || rest.length > 0 || typeof record !== "object" || record === null) {
    return undefined;
  }
  const raw = (record as Record<string, unknown>)[field];
  return typeof raw === "string" ? raw : undefined;
}

/** Lists the reasons why `reader` cannot read data written with `writer`. Throws if it cannot compare them. */
export interface Comparator {
  (reader: string, writer: string): string[];
  /** The form that also lists the changes that may be harmless. Strict registration warns of them. */
  readonly cautious?: Comparator | undefined;
  /** The form that lists only what the reader would take for another value, instead of rejecting it. */
  readonly misreads?: Comparator | undefined;
}

/** Whether two definitions are equal. For JSON, whitespace and member order are ignored. */
export function isSameDefinition(a: string, b: string): boolean {
  return a === b || canonicalize(a) === canonicalize(b);
}

function canonicalize(definition: string): string {
  const parsed = tryParseJson(definition);
  try {
    return parsed === undefined ? definition : JSON.stringify(sortKeys(parsed));
  } catch {
    // The nesting overflowed the stack.
    return definition;
  }
}

function sortKeys(value: unknown): unknown {
  if (typeof value !== "object" || value === null) {
    return value;
  }
  if (Array.isArray(value)) {
    return value.map(sortKeys);
  }
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([name, member]) => [name, sortKeys(member)]));
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
