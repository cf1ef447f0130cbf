// Brokers use a Rust regex library. This module translates Rust regex syntax that JavaScript rejects or interprets
// differently.

/** Rust syntax and its JavaScript equivalent. */
// biome-ignore format: a table
const others: Record<string, string> = {
  "\\A": "(?<![\\s\\S])", "\\z": "(?![\\s\\S])", "(?P<": "(?<",
  "[:alnum:]": "0-9A-Za-z", "[:alpha:]": "A-Za-z", "[:digit:]": "0-9", "[:lower:]": "a-z", "[:upper:]": "A-Z",
  "[:space:]": "\\t-\\r ", "[:blank:]": "\\t ", "[:word:]": "\\w", "[:xdigit:]": "0-9A-Fa-f",
  "[:punct:]": "!-\\/:-@\\[-`\\{-~",
};

const tokens = /\\[pPux]\{[^}]*\}|\\[pP][A-Z]|\\.|\(\?P<|\[:[a-z]+:\]|\{\d+(?:,\d*)?\}|\[\^?\]?|[\]}.]/gsu;

/** Translates a pattern for `new RegExp(…, "u")`. Throws a `TypeError` if JavaScript has no equivalent. */
export function readable(pattern: string): string {
  const found = [translated(pattern), pattern].find((one) => {
    try {
      return new RegExp(one, "u");
    } catch {
      return false;
    }
  });
  if (found === undefined) {
    throw new TypeError(
      `"schema" has a pattern that JavaScript does not support: ${JSON.stringify(pattern.slice(0, 200))}`,
    );
  }
  return found;
}

function translated(pattern: string): string {
  // Leading inline flags become a modifier group, which newer engines support.
  const [, flags = "", rest = pattern] = /^\(\?([imsu]+)\)(.*)$/s.exec(pattern) ?? [];
  const known = flags.replaceAll("u", "");
  let depth = 0;
  let isNested = false;
  const written = rest.replace(tokens, (token) => {
    if (Object.hasOwn(others, token)) {
      return others[token] as string;
    }
    if (token.startsWith("\\")) {
      return escaped(token);
    }
    if (token.startsWith("[")) {
      depth++;
      isNested ||= depth > 1;
      // At the start of a class, a closing bracket is a literal.
      return token.replace("]", "\\]");
    }
    if (token === "]" && depth > 0) {
      depth--;
      return token;
    }
    const isLone = (token === "]" || token === "}") && depth === 0 && !isNested;
    return isLone ? `\\${token}` : token === "." && depth === 0 && !known.includes("s") ? "[^\\n]" : token;
  });
  return known === "" ? written : `(?${known}:${written})`;
}

/** Translates an escape. JavaScript only allows identity escapes for its own syntax characters. */
function escaped(token: string): string {
  const character = token.slice(1);
  if (/^[pP][A-Z]$/.test(character)) {
    return `\\${character[0]}{${character[1]}}`;
  }
  return character.startsWith("x{")
    ? `\\u${character.slice(1)}`
    : /^[0-9A-Za-z^$\\.*+?()[\]{}|/]/.test(character)
      ? token
      : `\\u{${character.codePointAt(0)?.toString(16)}}`;
}
