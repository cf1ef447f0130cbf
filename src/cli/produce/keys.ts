import type { Values } from "../options.ts";
import { UsageError } from "../usage.ts";
import type { Table } from "./columns.ts";
import { type Keyed, parseKeyFrom } from "./key-from.ts";

/** The options that set routing keys. */
export const keyOptions = {
  key: {
    type: "string",
    short: "k",
    value: "KEY",
    help: "routing key for all messages",
    heading: "Keys and attributes",
  },
  "key-from": {
    type: "string",
    value: "FROM",
    help: "extract the routing key from each line; lines without a key fail. FROM is one of",
    forms: {
      "csv:NAME": "CSV column by name (requires --header)",
      "csv:N[,SEP]": "CSV column N (1-based), optionally quoted; SEP is auto-detected if omitted",
      "field:N[,SEP]":
        "column N, without quote handling; SEP defaults to tab in tab-separated input, otherwise to whitespace; use \\t for tab",
      "json:PATH":
        "string, number (digits preserved) or boolean in a JSON line. PATH is user.id, items.0.id or, for names with dots, /log.level",
      "match:REGEX": "first capture group of REGEX, or the whole match if it has no groups",
    },
  },
  "key-optional": { type: "boolean", help: "send a line without a key if --key-from finds no key" },
  "strip-key": { type: "boolean", help: "remove the --key-from field from the payload, even if the field is empty" },
} as const;

/** Returns a function that gets the key of a line. That function throws if a required key is missing. */
export function lineKey(values: Values<typeof keyOptions>, table: Table = {}): (line: Uint8Array) => Keyed {
  const { key, "key-from": from, "key-optional": optional, "strip-key": strip = false } = values;
  if (from === undefined) {
    if (optional || strip) {
      throw new UsageError(`--${optional ? "key-optional" : "strip-key"} requires --key-from`);
    }
    return (data) => ({ key, data });
  }
  if (key !== undefined) {
    throw new UsageError("--key and --key-from are mutually exclusive");
  }
  return parseKeyFrom(from, table, strip, optional);
}
