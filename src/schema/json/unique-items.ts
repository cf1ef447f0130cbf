import type { Budget } from "../limits.ts";

// The validator checks `uniqueItems` by comparing every pair of items, which takes hours for a large message. This
// module finds duplicates in long arrays with a hash set instead, and the rewritten schema rejects the arrays found.

const maxPairwise = 64;

/**
 * Builds the rule that replaces `uniqueItems: true`. Before each validation, `arraysWithDuplicates` is filled with the
 * result of {@link findDuplicates}.
 */
export function uniqueItemsRule(arraysWithDuplicates: unknown[]): object {
  // The validator serializes the `enum` for an error message whenever an array is not in it, which takes quadratic time.
  Object.defineProperty(arraysWithDuplicates, "toJSON", { value: () => [], configurable: true });
  const isLong = { type: "array", minItems: maxPairwise + 1 };
  // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
  return { if: isLong, then: { not: { enum: arraysWithDuplicates } }, else: { uniqueItems: true } };
}

/** Whether a validation error comes from {@link uniqueItemsRule} on a long array. */
export function isDuplicateError(keywordLocation: string): boolean {
  return /\/allOf\/\d+\/then\/not$/.test(keywordLocation);
}

/** Returns the long arrays in `json` that contain duplicate items. */
export function findDuplicates(json: unknown, budget: Budget): unknown[] {
  const longArrays = collectLongArrays(json, []);
  const labels = new Map<unknown, string>();
  const arraysWithDuplicates = longArrays.filter(
    (array) => new Set(array.map((item) => canonicalText(item, labels))).size < array.length,
  );
  // The validator may compare every long array with every array that has duplicates.
  budget.spend(longArrays.length * arraysWithDuplicates.length);
  return arraysWithDuplicates;
}

function collectLongArrays(json: unknown, result: unknown[][]): unknown[][] {
  if (Array.isArray(json) && json.length > maxPairwise) {
    result.push(json);
  }
  for (const member of typeof json === "object" && json !== null ? Object.values(json) : []) {
    collectLongArrays(member, result);
  }
  return result;
}

/** Shorter than the text of any long array. */
const maxTextLength = 2 * maxPairwise;

/**
 * Serializes a value so that equal values yield the same text, regardless of property order. A long text is replaced by
 * a label, which `labels` keeps by text and by value. Otherwise every enclosing level would serialize it again.
 */
function canonicalText(json: unknown, labels: Map<unknown, string>): string {
  if (typeof json !== "object" || json === null) {
    return JSON.stringify(json);
  }
  const text =
    labels.get(json) ??
    (Array.isArray(json)
      ? `[${json.map((item) => canonicalText(item, labels))}]`
      : `{${Object.entries(json)
          .map(([name, member]) => `${JSON.stringify(name)}:${canonicalText(member, labels)}`)
          .sort()}}`);
  if (text.length <= maxTextLength) {
    return text;
  }
  const label = labels.get(text) ?? `#${labels.size}`;
  labels.set(text, label).set(json, label);
  return label;
}
