import { Buffer, isUtf8 } from "node:buffer";
import { decoded } from "../encoding.ts";
import type { Input } from "../input.ts";
import { conventionOf } from "./cell-numbers.ts";
import { placeOf, quotedCells, type Table } from "./columns.ts";
import { consumedMessage } from "./consumed-message.ts";
import { csvRecords } from "./csv-records.ts";
import { jsonOfOtherLines, jsonValues } from "./json-values.ts";
import { type Line, lines } from "./lines.ts";
import { createNotes } from "./notes.ts";

/** How a file is taken apart. */
export type Format = "lines" | "csv" | "json" | "messages";

/** What is read, and how. */
export interface InputFormat {
  /** Default: by what the lines look like. */
  format: Format | undefined;
  delimiter: Uint8Array | undefined;
  encoding: string | undefined;
  /** Whether the first record names the columns, and is no message. */
  header: boolean;
  /** Lines before anything that counts. */
  skipLines: number;
  /** The first line that is sent. */
  fromLine: number;
  /** Whether blank lines are messages. Default: only in text. */
  sendBlank: boolean | undefined;
  /** Whether lines are data, of which a blank one is none. */
  isData: boolean;
  /** Whether a line that is no UTF-8 fails. */
  isText?: boolean | undefined;
  table: Table;
  maxBytes: number;
  /** Tells people something. */
  say(text: string): void;
}

/** How many lines were blank. */
export interface BlankLines {
  skipped: number;
  sent: number;
}

/** What messages are made of: the lines, records or values of a file. */
export function messagesOf(input: Input, reading: InputFormat, blank: BlankLines): AsyncGenerator<Line[]> {
  const { format, delimiter, encoding, maxBytes } = reading;
  const text = decoded(input.name, input.chunks, encoding ?? (delimiter?.includes(0) ? "binary" : undefined));
  if (format === "json") {
    return mapped(from(reading.fromLine, jsonValues(text, maxBytes)), reading.isText ? asText : (line) => line);
  }
  const all = from(reading.skipLines + 1, lines(text, { delimiter, maxBytes, hasQuotes: format === "csv" }));
  const records = recordsOf(input.name, all, reading, blank);
  return format === "messages" ? mapped(records, consumedMessage) : records;
}

function asText(line: Line): Line {
  const remedy =
    "--encoding windows-1252 converts what Windows writes in the West, shift_jis or gb18030 in Asia; --encoding binary sends it as it is";
  return line.problem || isUtf8(line.data) ? line : { ...line, problem: new Error(`it is no UTF-8: ${remedy}`) };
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
  // What the first line that is not blank says of the others.
  let needsLook = format === undefined && delimiter === undefined;
  const notes = createNotes(name, reading.encoding === "binary", needsLook, reading.say);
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
        notes.check(line);
        kept.push(line);
      } else if (table.wantsNames) {
        noteConventions(line, table);
      }
    }
    yield kept;
  }
  notes.end();
}

/** Whether lines are JSON, each for itself, by the first one. Finds out, too, whether tabs separate their columns. */
function look(name: string, { data, number }: Line, table: Table): boolean {
  const first = Buffer.from(data).toString().trim();
  const other = jsonOfOtherLines(first);
  if (other) {
    const what =
      other === "several"
        ? `line ${number} of ${name} has several values of JSON, which would be one message`
        : `${name} is JSON over several lines, which are no messages`;
    const remedy = other === "several" ? "--format lines the line as it is" : "--file the whole as one message";
    throw new Error(`${what}: --format json sends each element or value of it, ${remedy}`);
  }
  // Where each column of the header is a word, blanks in the others would be taken for separators.
  if (/^\S+(\t\S+)+$/.test(first)) {
    table.separator ??= "\t";
  }
  try {
    return /^[[{]/.test(first) && JSON.parse(first) !== undefined;
  } catch {
    return false;
  }
}

/** Also a row of a table that has nothing in it but separators, as spreadsheets leave them. */
function isBlankLine({ data, problem }: Line, separator: string | undefined): boolean {
  const others = separator?.length === 1 ? separator.charCodeAt(0) : 0x20;
  return !problem && data.every((byte) => byte === 0x20 || byte === 0x09 || byte === others);
}

/** A run that resumes must read 1.250 as the first run would have. */
function noteConventions({ data }: Line, table: Table): void {
  const { separator = ",", hasEscapes } = table;
  table.skippedConventions ??= [];
  try {
    for (const [i, cell] of quotedCells(Buffer.from(data).toString(), { separator, hasEscapes }).entries()) {
      table.skippedConventions[i] ??= conventionOf(cell.trim());
    }
  } catch {
    // A malformed record may be the reason for resuming after it.
  }
}

function readHeader(name: string, { data, number, problem }: Line, table: Table): void {
  const { separator = ",", hasEscapes, wanted } = table;
  if (wanted === undefined && !table.wantsNames) {
    return;
  }
  if (problem && table.wantsNames) {
    throw new Error(`line ${number} of ${name}, its header: ${problem.message}`);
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
      `line ${number} of ${name}, its header, has no column ${JSON.stringify(wanted)}, but ${known}; --skip-lines N leaves out what stands above the header`,
    );
  }
  table.place = place;
}
