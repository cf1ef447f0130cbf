import { brokerMessageLimit } from "../../client/options.ts";
import { JsonTokens } from "../../lib/json-tokens.ts";

// Diagnoses text that is not one JSON value. The errors of `JSON.parse` quote the input and often lack a position.

/** Calls `parse`, and replaces its `SyntaxError` with an error that states the cause without quoting the text. */
export function parseOrExplain(text: string, parse: (text: string) => unknown = JSON.parse): unknown {
  checkDepth(text);
  try {
    return parse(text);
  } catch (error) {
    throw error instanceof SyntaxError ? new Error(`invalid JSON: ${describeSyntaxError(text)}`) : error;
  }
}

/** The deepest nesting that fits in a message. */
const maxDepth = brokerMessageLimit / 2;

/** Rejects endless opening brackets before they are parsed, because the parser allocates memory for each one. */
export function checkDepth(text: string): void {
  if (text.length <= brokerMessageLimit) {
    return;
  }
  const tokens = new JsonTokens(text);
  while (tokens.next() !== "") {
    if (tokens.depth > maxDepth) {
      throw new Error(`invalid JSON: nesting exceeds the limit of ${maxDepth.toLocaleString("en")} levels`);
    }
  }
}

type ExpectedToken =
  "a value" | "a name in double quotes" | "a colon" | "a comma or a closing bracket" | "no more text";

/** Describes the first syntax error, or returns `undefined` for valid JSON. */
export function describeSyntaxError(text: string): string | undefined {
  const tokens = new JsonTokens(text);
  const closers: string[] = [];
  const afterValue = (): ExpectedToken => (closers.length > 0 ? "a comma or a closing bracket" : "no more text");
  const nextMember = (): ExpectedToken => (closers.at(-1) === "}" ? "a name in double quotes" : "a value");
  let expected: ExpectedToken = "a value";
  for (let previous = "", first = tokens.next(); first !== ""; previous = first, first = tokens.next()) {
    const isAfterMember: boolean = expected === "a comma or a closing bracket";
    if (!isValidToken(tokens.text)) {
      return describeToken(tokens, expected, text.length);
    }
    if (first === closers.at(-1) && (isAfterMember || previous === "{" || previous === "[")) {
      closers.pop();
      expected = afterValue();
    } else if (isAfterMember && first === ",") {
      expected = nextMember();
    } else if (expected === "a name in double quotes" && first === '"') {
      expected = "a colon";
    } else if (expected === "a colon" && first === ":") {
      expected = "a value";
    } else if (expected !== "a value" || ",:]}".includes(first)) {
      return `expected ${expected} at position ${tokens.from}`;
    } else if (first === "{" || first === "[") {
      closers.push(first === "{" ? "}" : "]");
      expected = nextMember();
    } else {
      expected = afterValue();
    }
  }
  return expected === "no more text" ? undefined : `the text ends at position ${text.length}; expected ${expected}`;
}

function isValidToken(token: string): boolean {
  try {
    return /^[[\]{}:,]/.test(token) || JSON.parse(token) !== undefined;
  } catch {
    return false;
  }
}

function describeToken({ text, from, to }: JsonTokens, expected: ExpectedToken, length: number): string {
  if (text.startsWith('"')) {
    return `the string at position ${from} ${to > length ? "is not terminated" : "has a control character or an invalid escape"}`;
  }
  // Python's json.dumps writes these words.
  if (/^(NaN|-?Infinity)$/.test(text)) {
    return `non-finite number at position ${from}; JSON has no NaN or Infinity, so write null`;
  }
  const isNumber = expected === "a value" && /^[-+.\d]/.test(text);
  return `${isNumber ? "invalid number" : `expected ${expected}`} at position ${from}`;
}

/**
 * Detects a line whose JSON continues on the next line, as in an indented file, or that contains several JSON values,
 * as in AWS Firehose output.
 */
export function detectJsonLayout(line: string): "multi-line" | "multiple" | undefined {
  if (!/^\s*[[{]/.test(line)) {
    return undefined;
  }
  const tokens = new JsonTokens(line);
  let rest: string | undefined;
  while (tokens.next() !== "" && tokens.depth <= maxDepth) {
    if (!isValidToken(tokens.text)) {
      return undefined;
    }
    if (tokens.depth === 0) {
      rest ??= line.slice(tokens.to).trim();
    }
  }
  if (rest === undefined || rest === ",") {
    return "multi-line";
  }
  // Require a leading object, because log lines may begin with a number in brackets.
  return /^,?[[{]/.test(rest) && /^\s*(?:\{|\[\s*\{)/.test(line) ? "multiple" : undefined;
}
