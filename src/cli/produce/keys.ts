import type { Values } from "../options.ts";
import { UsageError } from "../usage.ts";
import type { Table } from "./columns.ts";
import { type KeyedPayload, parseKeyFrom } from "./key-from.ts";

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
    help: "extract the routing key from each line; a line without a key is an error. FROM is one of:",
    forms: {
      "csv:NAME": "CSV column named NAME (requires --header)",
      "csv:N[,SEP]": "CSV column N (1-based), which may be quoted; the separator SEP is auto-detected if omitted",
      "field:N[,SEP]":
        "column N, with quotes treated as ordinary text; the separator SEP defaults to whitespace, or to tab for tab-separated input; use \\t for tab",
      "json:PATH":
        "string, number or boolean at PATH in a JSON line, such as user.id or items.0.id; for names that contain dots, use a JSON Pointer such as /log.level; numbers are not rounded",
      "match:REGEX": "first capture group of REGEX, or the whole match if it has no groups",
    },
  },
  "key-optional": { type: "boolean", help: "if --key-from finds no key in a line, send the line without a key" },
  "strip-key": { type: "boolean", help: "remove the --key-from field from the payload, even if the field is empty" },
} as const;

/** Returns a function that gets the key of a line. That function throws if a required key is missing. */
export function createKeyExtractor(
  values: Values<typeof keyOptions>,
  table: Table = {},
): (line: Uint8Array) => KeyedPayload {
  const { key, "key-from": spec, "key-optional": optional, "strip-key": strip = false } = values;
  if (spec === undefined) {
    if (optional || strip) {
      throw new UsageError(`--${optional ? "key-optional" : "strip-key"} requires --key-from`);
    }
    return (data) => ({ key, data });
  }
  if (key !== undefined) {
    throw new UsageError("--key and --key-from are mutually exclusive");
  }
  return parseKeyFrom(spec, table, strip, optional);
}
