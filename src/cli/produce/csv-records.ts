import { Buffer } from "node:buffer";
import { concat } from "../../lib/bytes.ts";
import { allowsLiteralQuotes, classifyQuoting, countColumns, type Dialect, type Table } from "./columns.ts";
import { detectSeparator } from "./csv-separator.ts";
import { decodeLatin1, type Line } from "./lines.ts";

/** Matches Excel's optional `sep=` line, which declares the separator. */
const separatorDirective = /^"?sep=(.)"?$/i;

export interface CsvOptions {
  name: string;
  table: Table;
  maxBytes: number;
  log(text: string): void;
}

/**
 * Groups lines into CSV records (RFC 4180) by joining the lines that a quoted cell spans. The text is not modified.
 * Also detects how quotes are escaped, and detects the separator if `table` does not specify one.
 */
export async function* readCsvRecords(
  groups: AsyncIterable<Line[]>,
  { name, table, maxBytes, log }: CsvOptions,
): AsyncGenerator<Line[]> {
  // The lines of an incomplete record. They are copied because the buffer behind each group is reused.
  let pendingLines: Line[] = [];
  let size = 0;
  let hasStarted = false;
  let dialect: Dialect = { separator: "," };
  let columns = 0;

  const invalidRecord = (reason: string): Line => {
    const problem = new Error(`${reason}; use --format lines to send each line without parsing it`);
    return { ...(pendingLines[0] as Line), data: new Uint8Array(), problem };
  };
  const unterminatedRecord = () => invalidRecord("unterminated quoted field");

  /** Processes one line and appends any completed records to `records`. */
  const read = (line: Line, records: Line[]): void => {
    if (pendingLines.length === 0 && !line.data.includes(0x22)) {
      records.push(line);
      return;
    }
    const text = decodeLatin1(line.data);
    if (
      pendingLines.length === 0 &&
      !dialect.hasEscapes &&
      text.includes('\\"') &&
      usesBackslashEscapes(text, dialect, columns)
    ) {
      table.hasEscapes = true;
      dialect = { ...dialect, hasEscapes: true };
      log(
        `line ${line.number} of ${name} escapes a quote as \\" (Spark and MySQL style); reading backslash escapes from this line onward`,
      );
    }
    const quoting = classifyQuoting(text, dialect, pendingLines.length > 0);
    if (pendingLines.length === 0 && quoting !== "open") {
      records.push(line);
      return;
    }
    if (pendingLines.length > 0 && quoting === "malformed" && allowsLiteralQuotes(dialect.separator)) {
      for (const pendingLine of pendingLines) {
        records.push(pendingLine);
      }
      pendingLines = [];
      size = 0;
      read(line, records);
      return;
    }
    pendingLines.push({ ...line, data: new Uint8Array(line.data) });
    size += line.data.length + line.end.length;
    if (quoting === "open" && size <= maxBytes && !line.problem) {
      return;
    }
    if (size > maxBytes || line.problem) {
      records.push(unterminatedRecord());
    } else if (quoting === "malformed") {
      records.push(invalidRecord(`unexpected text after the closing quote on line ${line.number}`));
    } else {
      const pieces = pendingLines.flatMap(({ data, end }) => [data, Buffer.from(end, "latin1")]);
      records.push({ ...(pendingLines[0] as Line), data: concat(pieces.slice(0, -1)), end: line.end });
    }
    pendingLines = [];
    size = 0;
  };

  for await (const group of groups) {
    let rest = group;
    if (!hasStarted && group.length > 0) {
      hasStarted = true;
      const declared = separatorDirective.exec(decodeLatin1(group[0]?.data as Uint8Array))?.[1];
      rest = declared === undefined ? group : group.slice(1);
      table.separator ??= declared ?? detectSeparator(rest, { name, table, log });
      dialect = { separator: decodeLatin1(Buffer.from(table.separator)) };
      columns = countColumns(decodeLatin1(rest[0]?.data ?? new Uint8Array()), dialect);
    }
    const records: Line[] = [];
    for (const line of rest) {
      read(line, records);
    }
    yield records;
  }
  if (pendingLines.length > 0) {
    yield allowsLiteralQuotes(dialect.separator) ? pendingLines : [unterminatedRecord()];
  }
}

/** Checks whether a line is valid only if `\"` is read as an escaped quote. `columns` is the expected column count. */
function usesBackslashEscapes(text: string, dialect: Dialect, columns: number): boolean {
  const escapeDialect = { ...dialect, hasEscapes: true };
  const withoutEscapes = classifyQuoting(text, dialect, false);
  const withEscapes = classifyQuoting(text, escapeDialect, false);
  return withoutEscapes === "complete"
    ? withEscapes === "complete" &&
        countColumns(text, dialect) !== columns &&
        countColumns(text, escapeDialect) === columns
    : withEscapes === "complete" || (withoutEscapes === "malformed" && withEscapes === "open");
}
