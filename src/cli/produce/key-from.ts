import { Buffer } from "node:buffer";
import { UsageError } from "../usage.ts";
import { columnOf, missing, only, quotedCell, type Table } from "./columns.ts";
import { memberText, withoutMember } from "./json-member.ts";
import { latin1 } from "./lines.ts";

/** The place of a key in the text of a line. */
interface Found {
  readonly key: string;
  /** Why what is there is no key, if it is none. */
  readonly problem?: string | undefined;
  /** The text without it, and without what separated it from the rest. */
  rest(): string;
}

/** Finds the key in the text of a line, or throws why there is none. */
type Find = (text: string) => Found;

const readers: Record<string, (rest: string, table: Table) => Find> = {
  json(path) {
    const steps = stepsOf(path);
    return (text) => ({ ...inJson(text, path, steps), rest: () => withoutMember(text, steps) });
  },
  csv(rest, table) {
    table.isCsv = true;
    // With --header, columns have names.
    const { column, separator } = table.hasHeader && !/^\d/.test(rest) ? named(rest, table) : columnOf("csv", rest);
    table.separator ??= separator;
    return (text) => {
      const { separator: between = ",", hasEscapes } = table;
      const { value, from, to } = quotedCell(text, column ?? (table.place as number), {
        separator: between,
        hasEscapes,
      });
      // Who names columns has a table made by people, who write blanks for their eyes.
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
      const found = pattern.exec(text) ?? missing("it does not match");
      // A group that took no part is none, however much the rest matches.
      const key = found.length > 1 ? found[1] : found[0];
      return {
        key: key ?? "",
        problem: key === undefined ? "its group does not match" : undefined,
        rest: () => text.slice(0, found.index) + text.slice(found.index + found[0].length),
      };
    };
  },
};

function named(name: string, table: Table): { column: undefined; separator: undefined } {
  if (name === "") {
    throw new UsageError("--key-from csv: wants the number or the name of a column");
  }
  table.wanted = name;
  return { column: undefined, separator: undefined };
}

/** What stands between blanks. */
function word(text: string, column: number): Found {
  const words = [...text.matchAll(/\S+/gu)];
  const found = words[column - 1] ?? missing(only(words.length));
  const to = words[column]?.index ?? text.length;
  return { key: found[0], rest: () => (text.slice(0, found.index) + text.slice(to)).trimEnd() };
}

/** What stands between separators, as it is. */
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

/** What a line is without its key, where that is taken out, and the key, if it has one. */
export interface Keyed {
  readonly key: string | undefined;
  readonly data: Uint8Array;
}

/**
 * Reads `--key-from`. Gives what finds the routing key of a line, and throws an Error that says why there is none,
 * unless it `isOptional`; an empty key is none. `takesOut`: the line is given back without it, also if it is empty.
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
    throw new UsageError(`--key-from must be one of ${known.join(", ")}, not ${JSON.stringify(spec)}`);
  }
  const find = reader(spec.slice(at + 1), table);
  return (line) => {
    try {
      return keyIn(line, find, takesOut, isOptional);
    } catch (error) {
      if (isOptional) {
        return { key: undefined, data: line };
      }
      throw new Error(`no key by ${spec}: ${(error as Error).message}`, { cause: error });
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
    // Logs have such bytes in places that are no concern of the key's.
    text = lenient.decode(line);
    broken = true;
  }
  const found = find(text);
  const problem =
    found.problem ??
    (found.key === "" ? "it is empty" : broken && found.key.includes(replacement) ? "it is no UTF-8" : undefined);
  if (problem !== undefined && !isOptional) {
    missing(problem);
  }
  const key = problem === undefined ? found.key : undefined;
  if (!takesOut) {
    return { key, data: line };
  }
  // A character a byte, so that what is no UTF-8 stays as it is.
  return { key, data: broken ? Buffer.from(find(latin1(line)).rest(), "latin1") : encoder.encode(found.rest()) };
}

function patternOf(source: string): RegExp {
  try {
    return new RegExp(source === "" ? missing("it is empty") : source, "u");
  } catch (error) {
    throw new UsageError(`--key-from match: ${(error as Error).message}`);
  }
}

/** The names on the way: `user.id`, or a JSON Pointer (RFC 6901). */
function stepsOf(path: string): string[] {
  const pointer = path.startsWith("/");
  const steps = pointer ? path.slice(1).split("/").map(unescaped) : path.split(".");
  if (!pointer && steps.includes("")) {
    throw new UsageError(`--key-from json: wants a path such as user.id, not ${JSON.stringify(path)}`);
  }
  return steps;
}

const unescaped = (step: string) => step.replaceAll("~1", "/").replaceAll("~0", "~");

function inJson(text: string, path: string, steps: string[]): Omit<Found, "rest"> {
  let value = parseJson(text);
  for (const step of steps) {
    if (typeof value !== "object" || value === null || !Object.keys(value).includes(step)) {
      missing(`there is no ${path}`);
    }
    value = (value as Record<string, unknown>)[step];
  }
  if (value === null) {
    return { key: "", problem: `${path} is null` };
  }
  if (typeof value === "object") {
    missing(`${path} is ${Array.isArray(value) ? "an array" : "an object"}`);
  }
  // As it is written: an ID of 64 bits has more digits than a number holds.
  return { key: typeof value === "number" ? memberText(text, steps) : String(value) };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return missing("it is no JSON");
  }
}
