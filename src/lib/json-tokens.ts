// Splits JSON text into tokens, for the tasks that need source positions, which `JSON.parse` does not provide.

const quote = 0x22;
const backslash = 0x5c;

/** Whether a character code or byte is whitespace in JSON. */
export function isJsonWhitespace(code: number): boolean {
  return code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
}

/** Whether a character code or byte continues a number or a literal: it is neither whitespace nor one of `"{}[]:,`. */
export function isWordCharacter(code: number): boolean {
  const isBracket = code === 0x5b || code === 0x5d || code === 0x7b || code === 0x7d;
  return !(isBracket || code === quote || code === 0x2c || code === 0x3a || isJsonWhitespace(code));
}

/** A cursor over the strings, punctuation marks and words of a text. Tokens are not validated. */
export class JsonTokens {
  /** The range of the current token. For an unterminated string, `to` is past the end of the text. */
  from: number;
  to: number;
  /** Number of brackets that are open after the current token. */
  depth = 0;
  readonly #source: string;

  constructor(source: string, start: number = 0) {
    this.#source = source;
    this.from = start;
    this.to = start;
  }

  /** Advances to the next token, and returns its first character, or `""` at the end. */
  next(): string {
    const source = this.#source;
    let position = this.to;
    while (position < source.length && isJsonWhitespace(source.charCodeAt(position))) {
      position++;
    }
    this.from = position;
    if (position >= source.length) {
      return "";
    }
    const first = source.charAt(position++);
    if (first === '"') {
      // A regular expression would overflow the stack on a string with many escapes.
      while (position < source.length && source.charCodeAt(position) !== quote) {
        position += source.charCodeAt(position) === backslash ? 2 : 1;
      }
      position++;
    } else if (first === "{" || first === "[") {
      this.depth++;
    } else if (first === "}" || first === "]") {
      this.depth--;
    } else if (first !== "," && first !== ":") {
      while (position < source.length && isWordCharacter(source.charCodeAt(position))) {
        position++;
      }
    }
    this.to = position;
    return first;
  }

  /** The source text of the current token. */
  get text(): string {
    return this.#source.slice(this.from, this.to);
  }
}

/**
 * Undoes the rounding of `JSON.parse`. Each number whose source text `select` accepts is replaced, in place, with the
 * result of `convert` for that text. A reviver takes up to twice as long, and older browsers do not pass it the
 * source text.
 *
 * @param parsed The result of parsing `json`.
 */
export function restoreNumbers(
  parsed: unknown,
  json: string,
  select: (number: string) => boolean,
  convert: (number: string) => unknown,
): unknown {
  // The two values have the same shape, and differ only where the second has the text of a number.
  function merge(rounded: unknown, exact: unknown): unknown {
    if (typeof rounded === "object" && rounded !== null) {
      const members = rounded as Record<string, unknown>;
      for (const key of Array.isArray(rounded) ? rounded.keys() : Object.keys(rounded)) {
        members[key] = merge(members[key], (exact as typeof members)[key]);
      }
    }
    return typeof rounded === "number" && typeof exact === "string" ? convert(exact) : rounded;
  }
  const quoted = quoteNumbers(json, select);
  return quoted.length > json.length ? merge(parsed, JSON.parse(quoted)) : parsed;
}

function quoteNumbers(json: string, select: (number: string) => boolean): string {
  const tokens = new JsonTokens(json);
  let result = "";
  let copied = 0;
  for (let first = tokens.next(); first !== ""; first = tokens.next()) {
    if ((first === "-" || (first >= "0" && first <= "9")) && select(tokens.text)) {
      result += `${json.slice(copied, tokens.from)}"${tokens.text}"`;
      copied = tokens.to;
    }
  }
  return result + json.slice(copied);
}
