import { Buffer } from "node:buffer";
import { UsageError } from "../usage.ts";
import { columnOf, missing, only, quotedCell, type Table } from "./columns.ts";
import { memberText, withoutMember } from "./json-member.ts";
import { parseOrExplain } from "./json-syntax.ts";
import { latin1 } from "./lines.ts";

/** A key found in a line. */
interface Found {
  readonly key: string;
  /** The reason why the value is not a usable key, if any. */
  readonly problem?: string | undefined;
  /** Returns the line without the key and its separator. */
  rest(): string;
}

/** Finds the key in a line. Throws if there is none. */
type Find = (text: string) => Found;

const readers: Record<string, (rest: string, table: Table) => Find> = {
  json(path) {
    const steps = stepsOf(path);
    return (text) => ({ ...inJson(text, path, steps), rest: () => withoutMember(text, steps) });
  },
  csv(rest, table) {
    table.isCsv = true;
    // With --header, a column can be selected by name.
    const { column, separator } = table.hasHeader && !/^\d/.test(rest) ? named(rest, table) : columnOf("csv", rest);
    table.separator ??= separator;
    return (text) => {
      const { separator: between = ",", hasEscapes } = table;
      const { value, from, to } = quotedCell(text, column ?? (table.place as number), {
        separator: between,
        hasEscapes,
      });
      // Tables with a header are often written by hand and padded with spaces.
      return { key: table.hasHeader ? value.trim() : value, rest: () => without(text, from, to, between) };
    };
  },
  field(rest, table) {
    const { column, separator } = columnOf("field", rest);
    return (text) => {
      const between = separator ?? table.separator;
      return between === undefined ? word(text, column) : field(text, column, between);
    };
  },
  match(source) {
    const pattern = patternOf(source);
    return (text) => {
      const found = pattern.exec(text) ?? missing("the line does not match");
      // If the first group did not participate in the match, there is no key.
      const key = found.length > 1 ? found[1] : found[0];
      return {
        key: key ?? "",
        problem: key === undefined ? "the first capture group did not match" : undefined,
        rest: () => text.slice(0, found.index) + text.slice(found.index + found[0].length),
      };
    };
  },
};

function named(name: string, table: Table): { column: undefined; separator: undefined } {
  if (name === "") {
    throw new UsageError("--key-from csv: expected a column number or name");
  }
  table.wanted = name;
  return { column: undefined, separator: undefined };
}

/** Reads a whitespace-separated column. */
function word(text: string, column: number): Found {
  const words = [...text.matchAll(/\S+/gu)];
  const found = words[column - 1] ?? missing(only(words.length));
  const to = words[column]?.index ?? text.length;
  return { key: found[0], rest: () => (text.slice(0, found.index) + text.slice(to)).trimEnd() };
}

/** Reads a column without interpreting quotes. */
function field(text: string, column: number, separator: string): Found {
  const fields = text.split(separator);
  return {
    key: fields[column - 1] ?? missing(only(fields.length)),
    rest: () => fields.toSpliced(column - 1, 1).join(separator),
  };
}

function without(text: string, from: number, to: number, separator: string): string {
  return to < text.length
    ? text.slice(0, from) + text.slice(to + separator.length)
    : text.slice(0, Math.max(0, from - separator.length));
}

/** The key and payload of a line. With `--strip-key`, the payload excludes the key. */
export interface Keyed {
  readonly key: string | undefined;
  readonly data: Uint8Array;
}

/**
 * Parses `--key-from` into a function that extracts the routing key of a line. That function throws if the key is
 * missing or empty, unless `isOptional` is set. If `takesOut` is set, it also removes the key field from the line, even
 * if the field is empty.
 */
export function parseKeyFrom(
  spec: string,
  table: Table = {},
  takesOut = false,
  isOptional = false,
): (line: Uint8Array) => Keyed {
  const at = spec.indexOf(":");
  const kind = spec.slice(0, Math.max(0, at));
  const reader = Object.hasOwn(readers, kind) ? readers[kind] : undefined;
  if (!reader) {
    const known = Object.keys(readers).map((name) => `${name}:…`);
    throw new UsageError(`--key-from must be one of ${known.join(", ")}`);
  }
  const find = reader(spec.slice(at + 1), table);
  return (line) => {
    try {
      return keyIn(line, find, takesOut, isOptional);
    } catch (error) {
      if (isOptional) {
        return { key: undefined, data: line };
      }
      throw new Error(`cannot extract key with ${spec}: ${(error as Error).message}`, { cause: error });
    }
  };
}

const strict = new TextDecoder("utf-8", { fatal: true });
const lenient = new TextDecoder("utf-8");
const encoder = new TextEncoder();
const replacement = "\ufffd";

function keyIn(line: Uint8Array, find: Find, takesOut: boolean, isOptional: boolean): Keyed {
  let text: string;
  let broken = false;
  try {
    text = strict.decode(line);
  } catch {
    // Logs may contain invalid UTF-8 outside of the key.
    text = lenient.decode(line);
    broken = true;
  }
  const found = find(text);
  const problem =
    found.problem ??
    (found.key === ""
      ? "the key is empty"
      : broken && found.key.includes(replacement)
        ? "the key is not valid UTF-8"
        : undefined);
  if (problem !== undefined && !isOptional) {
    missing(problem);
  }
  const key = problem === undefined ? found.key : undefined;
  if (!takesOut) {
    return { key, data: line };
  }
  // Latin-1 maps each byte to one character, which preserves invalid UTF-8.
  return { key, data: broken ? Buffer.from(find(latin1(line)).rest(), "latin1") : encoder.encode(found.rest()) };
}

function patternOf(source: string): RegExp {
  try {
    return new RegExp(source === "" ? missing("the regular expression is empty") : source, "u");
  } catch (error) {
    // V8 quotes the expression before the cause.
    throw new UsageError(`--key-from match: ${(error as Error).message.replace(/ \/.*\/u:/s, "")}`);
  }
}

/** Splits a dotted path such as `user.id`, or a JSON Pointer (RFC 6901), into member names. */
function stepsOf(path: string): string[] {
  const pointer = path.startsWith("/");
  const steps = pointer ? path.slice(1).split("/").map(unescaped) : path.split(".");
  if (!pointer && steps.includes("")) {
    throw new UsageError("--key-from json: expected a path such as user.id");
  }
  return steps;
}

const unescaped = (step: string) => step.replaceAll("~1", "/").replaceAll("~0", "~");

function inJson(text: string, path: string, steps: string[]): Omit<Found, "rest"> {
  let value = parseOrExplain(text);
  for (const step of steps) {
    if (typeof value !== "object" || value === null || !Object.keys(value).includes(step)) {
      missing(`${path} not found`);
    }
    value = (value as Record<string, unknown>)[step];
  }
  if (value === null) {
    return { key: "", problem: `${path} is null` };
  }
  if (typeof value === "object") {
    missing(`${path} is ${Array.isArray(value) ? "an array" : "an object"}`);
  }
  // Use the source text, because a JavaScript number cannot represent every 64-bit ID.
  return { key: typeof value === "number" ? memberText(text, steps) : String(value) };
}
