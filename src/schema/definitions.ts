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
