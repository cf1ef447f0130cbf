// A string is in a schema's output if a value there contains it, whatever its case and outer white space, or is the same
// number, boolean, date or URL.

import { classOf } from "../../../../lib/cross-realm.ts";
import { tryParseUrl } from "../../../../lib/safe-text.ts";
import { isContainer } from "../values.ts";
import { findSubstrings } from "./substrings.ts";

/** What consumers can read in an output. */
interface Contents {
  readonly scalars: Set<unknown>;
  readonly times: Set<number>;
  readonly keys: Set<string>;
}

const isoDate = /^\d{4}-\d\d-\d\d/;
const trueWords = /^(true|t|yes|y|on|enabled|1)$/i;
const falseWords = /^(false|f|no|n|off|disabled|0)$/i;

/** Removes the differences of case and outer white space. Neither conversion alone does that for both "ẞ" and "ς". */
export function foldText(text: string): string {
  return text.trim().toLowerCase().toUpperCase();
}

/** Returns those of the `strings` in `input` that are not in `output`. */
export function findMissingStrings(strings: readonly string[], input: unknown, output: unknown): Set<string> {
  const missing = findMissing(strings, input, contentsOf(output, false));
  // Getters are slow to read, and a URL or a Temporal value has many.
  return missing.size > 0 ? findMissing([...missing], input, contentsOf(output, true)) : missing;
}

/** The cheaper comparisons come first. */
function findMissing(strings: readonly string[], input: unknown, contents: Contents): Set<string> {
  const { scalars, keys } = contents;
  let missing = strings.filter((text) => !scalars.has(text) && text.trim() !== "" && !isConverted(text, contents));
  if (missing.some((text) => keys.has(text))) {
    // A key is a value too if a transform has made it of one, as in an index by ID.
    const names = contentsOf(input, false).keys;
    missing = missing.filter((text) => !keys.has(text) || names.has(text));
  }
  if (missing.length === 0) {
    return new Set();
  }
  const texts = [...scalars].filter((scalar) => typeof scalar === "string");
  const found = findSubstrings(foldText(texts.join("\0")), missing.map(foldText));
  missing = missing.filter((text) => !found.has(foldText(text)));
  if (missing.length > 0) {
    addParsed(texts, contents);
  }
  return new Set(
    missing.filter((text) => !isConverted(text, contents) && !scalars.has(tryParseUrl(text)?.href ?? text)),
  );
}

function isConverted(untrimmed: string, { scalars, times }: Contents): boolean {
  const text = untrimmed.trim();
  if (scalars.has(Number(text)) || (scalars.has(true) && trueWords.test(text))) {
    return true;
  }
  if (scalars.has(false) && falseWords.test(text)) {
    return true;
  }
  if (!Number.isNaN(Number(text))) {
    return [Number(text), 1_000 * Number(text), Date.parse(text)].some((time) => times.has(time));
  }
  // Without an offset, it may mean local time or UTC.
  return (isoDate.test(text) ? ["", "T00:00", "Z"] : ["", " UTC"]).some((suffix) => {
    const time = parseTime(text + suffix);
    return times.has(time) || scalars.has(time) || scalars.has(time / 1_000);
  });
}

/** `Date` does not know the annotations of Temporal, such as `[Europe/Paris]`. */
function parseTime(text: string): number {
  return Date.parse(isoDate.test(text) ? (text.split("[")[0] as string) : text);
}

/** Adds the numbers and dates that are written as strings, as the JSON form of a decimal or a Temporal value is. */
function addParsed(texts: readonly string[], { scalars, times }: Contents): void {
  for (const text of texts) {
    if (isoDate.test(text)) {
      addNumber(times, parseTime(text));
    } else if (text.trim() !== "") {
      addNumber(scalars, Number(text));
    }
  }
}

/** Every string that is no number or date would match `NaN`. */
function addNumber(numbers: Set<unknown>, value: number): void {
  if (!Number.isNaN(value)) {
    numbers.add(value);
  }
}

function contentsOf(root: unknown, readsGetters: boolean): Contents {
  const contents: Contents = { scalars: new Set(), times: new Set(), keys: new Set() };
  const seen = new Set<unknown>();

  /** @param isComputed Whether a getter or `toJSON` has returned the value. Getters may create instances without end. */
  function visit(value: unknown, isComputed: boolean): void {
    if (typeof value === "number" || typeof value === "bigint") {
      addNumber(contents.scalars, Number(value));
    } else if (typeof value !== "object" || value === null) {
      contents.scalars.add(value);
    } else if (!seen.has(value)) {
      seen.add(value);
      visitObject(value, isComputed);
    }
  }

  function visitObject(object: object, isComputed: boolean): void {
    if (Array.isArray(object) || object instanceof Map || object instanceof Set) {
      for (const item of object) {
        visit(item, isComputed);
      }
    } else if (classOf(object) === "Date") {
      addNumber(contents.times, Number(object));
    } else if (!ArrayBuffer.isView(object)) {
      for (const key of Object.keys(object)) {
        contents.keys.add(key);
        visit(Reflect.get(object, key), isComputed);
      }
      if (!isContainer(object)) {
        visit(computedValuesOf(object, readsGetters && !isComputed), true);
      }
    }
  }

  visit(root, false);
  return contents;
}

/** Returns what an instance shows of its private fields: its JSON form, its text, and the values of its getters. */
function computedValuesOf(instance: object, includesGetters: boolean): unknown[] {
  const { toJSON, toString: toText } = Object(instance);
  const readers: unknown[] = [toJSON, toText !== Object.prototype.toString && toText];
  let owner = Object.getPrototypeOf(instance);
  for (; includesGetters && owner && Object.getPrototypeOf(owner); owner = Object.getPrototypeOf(owner)) {
    readers.push(...Object.values(Object.getOwnPropertyDescriptors(owner)).map(({ get }) => get));
  }
  return readers.flatMap((read) => {
    try {
      const value: unknown = typeof read === "function" ? read.call(instance) : undefined;
      // A getter may be asynchronous, and nothing else would handle its rejection.
      return value instanceof Promise ? void value.catch(() => {}) : [value];
    } catch {
      // Consumers cannot read it either.
      return [];
    }
  });
}
