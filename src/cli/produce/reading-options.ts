import { Buffer } from "node:buffer";
import { checkEncoding } from "../encoding.ts";
import type { Values } from "../options.ts";
import { oneOf, UsageError, wholeNumber } from "../usage.ts";
import type { Table } from "./columns.ts";
import type { Format, InputFormat } from "./messages.ts";

/** The options that say how a file becomes messages. */
export const readingOptions = {
  message: {
    type: "string",
    short: "m",
    multiple: true,
    value: "TEXT",
    help: "send this text instead of a file; may be repeated",
    heading: "What is sent",
  },
  file: {
    type: "string",
    short: "f",
    multiple: true,
    value: "FILE",
    help: "send a whole file as one message, as it is; may be repeated",
  },
  format: {
    type: "string",
    value: "FORMAT",
    help: "what is one message:",
    forms: {
      lines: "a line (default)",
      "csv, tsv": "a record, line ends in quotes included (default for .csv, .tsv and --header)",
      json: "an element of an array, and each value outside of one, whatever lines they have",
      messages: "a line of danube consume --json, as the message that it was: with its key, attributes and schema",
    },
  },
  json: { type: "boolean", help: "--format messages, with the time of each as the attribute x-original-publish-time" },
  header: { type: "boolean", help: "the first record has the names of the columns, and is not sent" },
  objects: {
    type: "boolean",
    help: "send records as JSON objects, by the names of their columns (default: with --header and a schema, by its types)",
  },
  separator: {
    type: "string",
    value: "SEP",
    help: "what separates columns; \\t is a tab (default: found out, of , ; | and tab)",
  },
  delimiter: {
    type: "string",
    value: "END",
    help: "what ends a line, such as '\\0' or ';' (default: LF, CRLF, or CR in files without LF)",
  },
  encoding: {
    type: "string",
    value: "NAME",
    help: "of text, which is sent as UTF-8: windows-1252, shift_jis, … (default: UTF-8, or UTF-16 where it is that); binary sends all bytes as they are",
  },
  "blank-lines": {
    type: "string",
    value: "WHAT",
    help: "send them as messages, or skip them (default: send in text; skip in CSV and JSON, and with --key-from)",
    choices: ["send", "skip"],
  },
  "skip-lines": { type: "string", value: "N", help: "leave out the first N lines, which stand above the header" },
  "from-line": {
    type: "string",
    value: "N",
    help: "begin with line N, to go on after a failure; the header is still read",
  },
} as const;

/** What the options say about a file. `needsData`: whether lines without anything in them are no messages. */
export function readingOf(
  values: Values<typeof readingOptions>,
  file: string,
  table: Table,
  needsData: boolean,
): Omit<InputFormat, "maxBytes" | "say"> {
  const asked = oneOf("format", values.format, ["lines", "csv", "tsv", "json", "messages"]);
  const delimiter = values.delimiter === undefined ? undefined : bytesOf("delimiter", values.delimiter);
  const isTable = values.header || values.separator !== undefined || table.isCsv;
  const byName = delimiter === undefined && /\.(csv|tsv|tab)(\.gz)?$/i.test(file);
  const format: Format | undefined = asked === "tsv" ? "csv" : (asked ?? (isTable || byName ? "csv" : undefined));
  if (isTable && format !== "csv") {
    throw new UsageError(`--header and --separator need --format csv, not ${format}`);
  }
  if (delimiter !== undefined && format !== undefined && format !== "lines") {
    throw new UsageError(`--delimiter does not go with --format ${format}`);
  }
  if (values.encoding !== undefined) {
    checkEncoding(values.encoding);
  }
  if (values.separator !== undefined) {
    table.separator = Buffer.from(bytesOf("separator", values.separator)).toString();
  } else if (asked === "tsv") {
    table.separator ??= "\t";
  } else if (/\.(tsv|tab)(\.gz)?$/i.test(file)) {
    table.likely = "\t";
  }
  const blankLines = values["blank-lines"];
  return {
    format,
    delimiter,
    encoding: values.encoding,
    header: values.header ?? false,
    skipLines: wholeNumber("skip-lines", values["skip-lines"], 0) ?? 0,
    fromLine: wholeNumber("from-line", values["from-line"], 1) ?? 1,
    sendBlank: blankLines && blankLines === "send",
    isData: needsData || format === "csv" || format === "messages",
    table,
  };
}

const escapes: Record<string, string> = { "0": "\0", n: "\n", r: "\r", t: "\t", "\\": "\\" };

/** What an option says, with the escapes that shells leave to programs. */
function bytesOf(option: string, text: string): Uint8Array {
  const unknown = () => {
    throw new UsageError(
      `--${option} has the escapes \\0, \\n, \\r, \\t, \\\\ and \\x00 to \\x7f, and ${text} another one`,
    );
  };
  const plain = text.replace(/\\(?:x([0-7][\da-f])|(.?))/gis, (_, hex: string | undefined, letter: string) =>
    hex ? String.fromCharCode(Number.parseInt(hex, 16)) : (escapes[letter] ?? unknown()),
  );
  if (plain === "") {
    throw new UsageError(`--${option} must not be empty`);
  }
  return new TextEncoder().encode(plain);
}
