import { Buffer } from "node:buffer";
import { concat } from "../../lib/concat.ts";
import { type Dialect, mayHaveLoneQuotes, placeOf, quotedCells, shapeOf, type Table } from "./columns.ts";
import type { Line } from "./lines.ts";

/** What separates columns, the likeliest first. */
const separators = [",", ";", "\t", "|"];
/** Excel's own first line, which says what does. */
const declaration = /^"?sep=(.)"?$/i;
/** So many lines tell the separator. */
const sampleLines = 20;

export interface CsvOptions {
  name: string;
  table: Table;
  maxBytes: number;
  say(text: string): void;
}

/**
 * The records of CSV: lines, of which those that stand in quotes are one (RFC 4180), as they are written. Finds out
 * what separates the columns and how quotation marks are written in quotes, unless `table` says so.
 */
export async function* csvRecords(
  groups: AsyncIterable<Line[]>,
  { name, table, maxBytes, say }: CsvOptions,
): AsyncGenerator<Line[]> {
  // Lines of a record that has not ended. Copies: the groups that they came in are gone when it does.
  let held: Line[] = [];
  let size = 0;
  let hasBegun = false;
  let dialect: Dialect = { separator: "," };
  let columns = 0;

  const refused = (why: string): Line => {
    const problem = new Error(`a cell begins with a quotation mark ${why}; --format lines takes each line for itself`);
    return { ...(held[0] as Line), data: new Uint8Array(), problem };
  };
  const unended = () => refused("that nothing closes");

  /** Adds what a line ends to `records`. */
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
        `line ${line.number} of ${name} has \\" for a quotation mark in quotes, as Spark and MySQL write it, and is read so from there on`,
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
    held.push({ ...line, data: line.data.slice() });
    size += line.data.length + line.end.length;
    if (shape === "open" && size <= maxBytes && !line.problem) {
      return;
    }
    if (size > maxBytes || line.problem) {
      records.push(unended());
    } else if (shape === "broken") {
      records.push(refused(`that closes in the middle of one, in line ${line.number}`));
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

/** A character a byte, which is enough to find those that matter. */
export function latin1(data: Uint8Array): string {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("latin1");
}

/** Whether a line is only right if a backslash in it makes a quotation mark one of the text. `columns`: of the first record. */
function escapes(text: string, dialect: Dialect, columns: number): boolean {
  const escaped = { ...dialect, hasEscapes: true };
  const plainly = shapeOf(text, dialect, false);
  const otherwise = shapeOf(text, escaped, false);
  return plainly === "whole"
    ? otherwise === "whole" && columnsIn(text, dialect) !== columns && columnsIn(text, escaped) === columns
    : otherwise === "whole" || (plainly === "broken" && otherwise === "open");
}

/** What gives the most lines the same number of columns. */
function separatorOf(lines: readonly Line[], { name, table, say }: Omit<CsvOptions, "maxBytes">): string {
  const { likely, wanted, isCsv } = table;
  const sample = lines.slice(0, sampleLines).map(({ data }) => latin1(data));
  if (likely !== undefined && sample.some((text) => text.includes(likely))) {
    return likely;
  }
  const all = separators.flatMap((separator) => {
    const counts = sample.map((text) => columnsIn(text, { separator })).filter((columns) => columns > 1);
    return [...new Set(counts)].map((columns) => ({
      separator,
      columns,
      alike: counts.filter((count) => count === columns).length,
    }));
  });
  const most = Math.max(...all.map(({ alike }) => alike));
  let best = all.filter(({ alike }) => alike === most);
  const named = best.filter(({ separator }) => wanted !== undefined && hasColumn(lines, separator, wanted));
  if (named.length > 0) {
    best = named;
  }
  // Commas may be those of numbers, and are then in cells of the other separator.
  const others = best.filter(
    ({ separator }) => separator !== "," && sample.some((text) => hasDecimals(text, separator)),
  );
  const [first, ...rest] = (others.length > 0 ? others : best).toSorted((a, b) => b.columns - a.columns);
  const separator = first?.separator ?? ",";
  const other = [...rest, ...best].find((one) => one.separator !== separator)?.separator;
  if (isCsv && other !== undefined) {
    say(
      `the columns of ${name} may be separated by ${shown(separator)} or ${shown(other)}: ${shown(separator)} it is, unless --separator says otherwise`,
    );
  }
  return separator;
}

const shown = (separator: string) => (separator === "\t" ? "tabs" : `"${separator}"`);

function hasColumn([header]: readonly Line[], separator: string, wanted: string): boolean {
  try {
    return header !== undefined && placeOf(quotedCells(Buffer.from(header.data).toString(), { separator }), wanted) > 0;
  } catch {
    return false;
  }
}

function hasDecimals(text: string, separator: string): boolean {
  return text.split(separator).some((cell) => /^\s*"?[-+]?\d[\d.]*,\d+"?\s*$/.test(cell));
}

/** Of a line whose quotes do not end: none that can be told. */
function columnsIn(text: string, dialect: Dialect): number {
  try {
    return quotedCells(text, dialect).length;
  } catch {
    return 0;
  }
}
