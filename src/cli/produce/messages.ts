import { Buffer, isUtf8 } from "node:buffer";
import { decoded } from "../encoding.ts";
import type { Input } from "../input.ts";
import { placeOf, quotedCells, type Table } from "./columns.ts";
import { consumedMessage } from "./consumed-message.ts";
import { csvRecords } from "./csv-records.ts";
import { inspectRecord } from "./csv-sample.ts";
import { jsonLayoutOf } from "./json-syntax.ts";
import { jsonValues } from "./json-values.ts";
import { invalidUtf8 } from "./line-values.ts";
import { type Line, lines } from "./lines.ts";
import { createNotes } from "./warnings.ts";

/** How a file is split into messages. */
export type Format = "lines" | "csv" | "json" | "messages";

/** The settings for reading input. */
export interface InputFormat {
  /** The input format. Detected from the first lines if `undefined`. */
  format: Format | undefined;
  delimiter: Uint8Array | undefined;
  encoding: string | undefined;
  /** Whether the first record is a header, which is not sent. */
  header: boolean;
  /** Number of leading lines to ignore. */
  skipLines: number;
  /** The number of the first line to send. */
  fromLine: number;
  /** Whether blank lines are sent as messages. By default, they are sent only if the input is plain text. */
  sendBlank: boolean | undefined;
  /** Whether lines are structured data, in which case blank lines are skipped by default. */
  isData: boolean;
  /** Whether to reject lines that are not valid UTF-8. */
  isText?: boolean | undefined;
  /** Whether `--schema` rejects lines that are not valid JSON. */
  hasJsonSchema?: boolean | undefined;
  table: Table;
  maxBytes: number;
  /** Prints a notice for the user. */
  say(text: string): void;
}

/** Counts of blank lines. */
export interface BlankLines {
  skipped: number;
  sent: number;
}

/** Splits a file into the lines, records or JSON values that become messages. */
export function messagesOf(input: Input, reading: InputFormat, blank: BlankLines): AsyncGenerator<Line[]> {
  const { format, delimiter, encoding, maxBytes } = reading;
  const text = decoded(input.name, input.chunks, encoding ?? (delimiter?.includes(0) ? "binary" : undefined));
  if (format === "json") {
    return from(reading.fromLine, jsonValues(text, maxBytes));
  }
  const all = from(reading.skipLines + 1, lines(text, { delimiter, maxBytes, hasQuotes: format === "csv" }));
  const records = recordsOf(input.name, all, reading, blank);
  return format === "messages" ? mapped(records, consumedMessage) : records;
}

function asText(line: Line): Line {
  return line.problem || isUtf8(line.data) ? line : { ...line, problem: invalidUtf8() };
}

async function* mapped(groups: AsyncIterable<Line[]>, change: (line: Line) => Line): AsyncGenerator<Line[]> {
  for await (const group of groups) {
    yield group.map(change);
  }
}

async function* from(first: number, groups: AsyncIterable<Line[]>): AsyncGenerator<Line[]> {
  for await (const group of groups) {
    yield first === 1 ? group : group.filter(({ number }) => number >= first);
  }
}

async function* recordsOf(
  name: string,
  all: AsyncIterable<Line[]>,
  reading: InputFormat,
  blank: BlankLines,
): AsyncGenerator<Line[]> {
  const { format, delimiter, fromLine, table, sendBlank } = reading;
  const separator = () => (format === "csv" ? table.separator : undefined);
  // Without an explicit format, it is detected from the first non-blank line.
  let needsLook = format === undefined && delimiter === undefined;
  const notes = createNotes(name, needsLook, reading);
  let needsHeader = reading.header;
  let skips = !(sendBlank ?? !reading.isData);
  for await (const group of format === "csv" ? csvRecords(all, { ...reading, name }) : all) {
    const kept: Line[] = [];
    for (const line of reading.isText ? group.map(asText) : group) {
      const isBlank = isBlankLine(line, separator());
      if (needsLook && !isBlank) {
        needsLook = false;
        const isJson = look(name, line, table);
        notes.begin(line, isJson);
        skips ||= isJson && sendBlank === undefined;
      }
      if (isBlank && skips) {
        blank.skipped++;
      } else if (needsHeader && !isBlank) {
        readHeader(name, line, table);
        needsHeader = false;
      } else if (line.number >= fromLine) {
        blank.sent += isBlank ? 1 : 0;
        kept.push(notes.check(line));
      } else if (table.wantsNames) {
        // A resumed run must read a number such as 1.250 in the same way as the original run.
        inspectRecord(line, table);
      }
    }
    yield kept;
  }
  notes.end();
}

/**
 * Inspects the first line and returns whether the input is JSON Lines. Also detects tab-separated columns, and throws
 * for JSON that is not one value per line.
 */
function look(name: string, { data, number }: Line, table: Table): boolean {
  const first = Buffer.from(data).toString().trim();
  const other = jsonLayoutOf(first);
  if (other) {
    const what =
      other === "several"
        ? `line ${number} of ${name} contains multiple JSON values`
        : `${name} contains multi-line JSON, which cannot be sent line by line`;
    const remedy =
      other === "several" ? "--format lines to send the line as one message" : "--file to send the file as one message";
    throw new Error(`${what}; use --format json to send each array element or value, or ${remedy}`);
  }
  // If the first line is tab-separated, use tab as the separator, so that spaces in later lines do not split columns.
  if (/^\S+(\t\S+)+$/.test(first)) {
    table.separator ??= "\t";
  }
  try {
    return /^[[{]/.test(first) && JSON.parse(first) !== undefined;
  } catch {
    return false;
  }
}

/** Checks whether a line is blank. A row of only separators, as spreadsheets export, also counts as blank. */
function isBlankLine({ data, problem }: Line, separator: string | undefined): boolean {
  const others = separator?.length === 1 ? separator.charCodeAt(0) : 0x20;
  return !problem && data.every((byte) => byte === 0x20 || byte === 0x09 || byte === others);
}

function readHeader(name: string, { data, number, problem }: Line, table: Table): void {
  const { separator = ",", hasEscapes, wanted } = table;
  if (wanted === undefined && !table.wantsNames) {
    return;
  }
  if (problem && table.wantsNames) {
    throw new Error(`invalid header on line ${number} of ${name}: ${problem.message}`);
  }
  const names = quotedCells(Buffer.from(data).toString(), { separator, hasEscapes });
  table.names = names;
  if (wanted === undefined) {
    return;
  }
  const place = placeOf(names, wanted);
  if (place === 0) {
    const known = names.map((one) => JSON.stringify(one.slice(0, 50))).join(", ");
    throw new Error(
      `column ${JSON.stringify(wanted)} not found in the header on line ${number} of ${name}: columns are ${known}; use --skip-lines N to skip lines above the header`,
    );
  }
  table.place = place;
}
