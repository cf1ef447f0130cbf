import { Buffer } from "node:buffer";
import { concat } from "../../lib/bytes.ts";
import { columnsIn, type Dialect, mayHaveLoneQuotes, shapeOf, type Table } from "./columns.ts";
import { separatorOf } from "./csv-separator.ts";
import { type Line, latin1 } from "./lines.ts";

/** Matches Excel's optional `sep=` line, which declares the separator. */
const declaration = /^"?sep=(.)"?$/i;

export interface CsvOptions {
  name: string;
  table: Table;
  maxBytes: number;
  say(text: string): void;
}

/**
 * Groups lines into CSV records (RFC 4180) by joining the lines that a quoted cell spans. The text is not modified.
 * Also detects how quotes are escaped, and detects the separator if `table` does not specify one.
 */
export async function* csvRecords(
  groups: AsyncIterable<Line[]>,
  { name, table, maxBytes, say }: CsvOptions,
): AsyncGenerator<Line[]> {
  // The lines of an incomplete record. They are copied because the buffer behind each group is reused.
  let held: Line[] = [];
  let size = 0;
  let hasBegun = false;
  let dialect: Dialect = { separator: "," };
  let columns = 0;

  const refused = (why: string): Line => {
    const problem = new Error(`${why}; use --format lines to send each line without parsing it`);
    return { ...(held[0] as Line), data: new Uint8Array(), problem };
  };
  const unended = () => refused("unterminated quoted field");

  /** Processes one line and appends any completed records to `records`. */
  const read = (line: Line, records: Line[]): void => {
    if (held.length === 0 && !line.data.includes(0x22)) {
      records.push(line);
      return;
    }
    const text = latin1(line.data);
    if (held.length === 0 && !dialect.hasEscapes && text.includes('\\"') && escapes(text, dialect, columns)) {
      table.hasEscapes = true;
      dialect = { ...dialect, hasEscapes: true };
      say(
        `line ${line.number} of ${name} escapes a quote as \\" (Spark and MySQL style); reading backslash escapes from this line onward`,
      );
    }
    const shape = shapeOf(text, dialect, held.length > 0);
    if (held.length === 0 && shape !== "open") {
      records.push(line);
      return;
    }
    if (held.length > 0 && shape === "broken" && mayHaveLoneQuotes(dialect.separator)) {
      for (const one of held) {
        records.push(one);
      }
      held = [];
      size = 0;
      read(line, records);
      return;
    }
    held.push({ ...line, data: new Uint8Array(line.data) });
    size += line.data.length + line.end.length;
    if (shape === "open" && size <= maxBytes && !line.problem) {
      return;
    }
    if (size > maxBytes || line.problem) {
      records.push(unended());
    } else if (shape === "broken") {
      records.push(refused(`unexpected text after the closing quote on line ${line.number}`));
    } else {
      const pieces = held.flatMap(({ data, end }) => [data, Buffer.from(end, "latin1")]);
      records.push({ ...(held[0] as Line), data: concat(pieces.slice(0, -1)), end: line.end });
    }
    held = [];
    size = 0;
  };

  for await (const group of groups) {
    let rest = group;
    if (!hasBegun && group.length > 0) {
      hasBegun = true;
      const declared = declaration.exec(latin1(group[0]?.data as Uint8Array))?.[1];
      rest = declared === undefined ? group : group.slice(1);
      table.separator ??= declared ?? separatorOf(rest, { name, table, say });
      dialect = { separator: latin1(Buffer.from(table.separator)) };
      columns = columnsIn(latin1(rest[0]?.data ?? new Uint8Array()), dialect);
    }
    const records: Line[] = [];
    for (const line of rest) {
      read(line, records);
    }
    yield records;
  }
  if (held.length > 0) {
    yield mayHaveLoneQuotes(dialect.separator) ? held : [unended()];
  }
}

/** Checks whether a line is valid only if `\"` is read as an escaped quote. `columns` is the expected column count. */
function escapes(text: string, dialect: Dialect, columns: number): boolean {
  const escaped = { ...dialect, hasEscapes: true };
  const plainly = shapeOf(text, dialect, false);
  const otherwise = shapeOf(text, escaped, false);
  return plainly === "whole"
    ? otherwise === "whole" && columnsIn(text, dialect) !== columns && columnsIn(text, escaped) === columns
    : otherwise === "whole" || (plainly === "broken" && otherwise === "open");
}
