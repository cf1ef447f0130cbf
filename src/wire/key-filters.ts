import { utf8 } from "../lib/bytes.ts";

/**
 * Returns a predicate that tests a key against the filters of a key-shared consumer: `*` matches any string, and `?`
 * matches one byte. Without filters, every key matches.
 *
 * With `emulatesBroker`, a `*` that meets a `*` in the key matches only that character, unless it is the whole filter.
 */
export function createKeyMatcher(
  filters: readonly string[],
  { emulatesBroker = false }: { emulatesBroker?: boolean } = {},
): (key: string) => boolean {
  const patterns = filters.map(toByteString);
  const matchesAll = patterns.length === 0 || patterns.includes("*");
  return (key) => matchesAll || patterns.some((pattern) => matchesGlob(pattern, toByteString(key), emulatesBroker));
}

/** Backtracks only to the latest `*`. In a regular expression, each `*` would multiply the time by the key's length. */
function matchesGlob(pattern: string, key: string, prefersLiteral: boolean): boolean {
  let patternIndex = 0;
  let keyIndex = 0;
  let afterStar: { patternIndex: number; keyIndex: number } | undefined;
  while (keyIndex < key.length || pattern[patternIndex] === "*") {
    const expected = pattern[patternIndex++];
    if (expected === "*" && !(prefersLiteral && key[keyIndex] === "*")) {
      afterStar = { patternIndex, keyIndex };
    } else if (expected === "?" || expected === key[keyIndex]) {
      keyIndex++;
    } else if (afterStar) {
      patternIndex = afterStar.patternIndex;
      keyIndex = ++afterStar.keyIndex;
    } else {
      return false;
    }
  }
  return patternIndex === pattern.length;
}

function toByteString(text: string): string {
  return text.replace(/[\x80-\u{10ffff}]/gu, (character) => String.fromCharCode(...utf8.encode(character)));
}
