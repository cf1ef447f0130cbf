import { Buffer } from "node:buffer";
import { countColumns, type Table } from "./columns.ts";
import type { CsvOptions } from "./csv-records.ts";
import { sampleRecords } from "./csv-separator.ts";
import { decodeLatin1, type Line } from "./lines.ts";

// Records arrive split at every CR outside quotes. In a file with LF endings, such a CR is usually part of a cell:
// Python's csv module does not quote it, and awk keeps the CR of a CRLF file in the last column that it has read.
// The CRs of such a line end rows only if it has the cells of several rows. On a pipe, a row that ends with a lone CR
// may therefore wait for the next row, or for the sample that shows the line ending.

/** No row has this many CRs, so they are line endings. */
const maxFragments = 10_000;
const cr = Uint8Array.of(0x0d);

/** Joins the records that a stray CR has split. */
export async function* joinStrayCrs(groups: AsyncIterable<Line[]>, options: CsvOptions): AsyncGenerator<Line[]> {
  let sample: Line[] = [];
  let joiner: RowJoiner | undefined;
  let isDetected = false;
  for await (const group of groups) {
    let records = group;
    if (!isDetected) {
      records = sample.concat(group);
      const ending = detectEnding(records.slice(0, sampleRecords), options.table);
      if (ending === undefined) {
        sample = records.map(copyOf);
        continue;
      }
      sample = [];
      isDetected = true;
      joiner = ending === "cr" ? undefined : new RowJoiner(ending.columns, options);
    }
    yield joiner?.add(records) ?? records;
  }
  // An input that ends undetected has no LF, except at its end.
  yield joiner?.end() ?? sample;
}

/** Returns `"cr"`, the number of columns of a file with LF endings, or `undefined` if more records are needed. */
function detectEnding(sample: readonly Line[], table: Table): "cr" | { columns: number } | undefined {
  const lines: Line[][] = [[]];
  for (const record of sample) {
    const fragments = lines.at(-1) as Line[];
    if (!isEmpty(record)) {
      fragments.push(record);
    }
    if (record.end !== "\r" && fragments.length > 0) {
      lines.push([]);
    }
  }
  const [first = [], second = []] = lines;
  const columns = widthOf(first, table);
  const wholeLines = lines.slice(0, -1).filter((line) => line.length === 1);
  if (wholeLines.some((line) => widthOf(line, table) === columns)) {
    return { columns };
  }
  if (first[1]?.end === "\r" && looksLikeRows(first.slice(0, 2), table)) {
    return "cr";
  }
  const isFull = sample.length === sampleRecords;
  if (lines.length === 1) {
    return isFull ? "cr" : undefined;
  }
  if (lines.length === 2 && !isFull) {
    return undefined;
  }
  if (second.length > 2 && looksLikeRows(second, table)) {
    // CR files that each end with an LF have been concatenated.
    return "cr";
  }
  const isMixed = looksLikeRows([...first, ...second], table);
  return { columns: widthOf(isMixed ? second.slice(0, 1) : second, table) };
}

/** Whether records have the same several columns, and none starts with a separator as in awk's output. */
function looksLikeRows(records: readonly Line[], table: Table): boolean {
  const widths = new Set(records.map((record) => widthOf([record], table)));
  const continues = ({ data }: Line) => decodeLatin1(data).startsWith(separatorOf(table));
  return widths.size === 1 && !widths.has(1) && !records.slice(1).some(continues);
}

/** Joins the fragments between two LFs, unless they are several rows. */
class RowJoiner {
  readonly #options: CsvOptions;
  /** The width of the header, or of a title above it. */
  readonly #minColumns: number;
  #columns: number;
  /** The widths of the first rows that have no CR. */
  readonly #widths: number[] = [];
  /** The fragments since the latest LF, and their size when joined. */
  #line = { fragments: [] as Line[], columns: 1, bytes: 0 };
  /** Whether every CR up to the next LF ends a row. */
  #hasCrRows = false;
  #strayCount = 0;
  #output: Line[] = [];

  constructor(columns: number, options: CsvOptions) {
    this.#minColumns = columns;
    this.#columns = columns;
    this.#options = options;
  }

  add(records: readonly Line[]): Line[] {
    for (const record of records) {
      if (record.problem || this.#hasCrRows) {
        this.#endLine();
        this.#emit(record);
      } else if (this.#line.fragments.length > 0 || record.end === "\r") {
        this.#addFragment(record);
      } else {
        this.#sampleWidth(record);
        this.#emit(record);
      }
      this.#hasCrRows &&= record.end === "\r";
    }
    return this.#output.splice(0);
  }

  end(): Line[] {
    this.#endLine();
    return this.#output;
  }

  /** The first lines may be titles, so the most common width counts. A tie goes to the wider, which splits less. */
  #sampleWidth(row: Line): void {
    const widths = this.#widths;
    if (widths.length < sampleRecords && !isEmpty(row)) {
      widths.push(widthOf([row], this.#options.table));
      const countOf = (width: number) => widths.filter((other) => other === width).length;
      const candidates = [this.#columns, ...widths].filter((width) => width >= Math.max(2, this.#minColumns));
      this.#columns = candidates.sort((a, b) => countOf(b) - countOf(a) || b - a)[0] ?? 1;
    }
  }

  #addFragment(fragment: Line): void {
    const line = this.#line;
    line.fragments.push(copyOf(fragment));
    line.columns += widthOf([fragment], this.#options.table) - 1;
    line.bytes += fragment.data.length;
    if (line.fragments.length >= maxFragments || this.#isSeveralRows(fragment)) {
      this.#hasCrRows = true;
      this.#emitAll(this.#takeFragments());
    } else if (fragment.end !== "\r" || line.bytes > this.#options.maxBytes) {
      this.#endLine();
    }
  }

  /** Whether a complete row follows another, or the line is too wide for one row and ends with two similar ones. */
  #isSeveralRows(latest: Line): boolean {
    const { fragments, columns } = this.#line;
    const previous = !isEmpty(latest) && fragments.findLast((other, i) => i < fragments.length - 1 && !isEmpty(other));
    if (!previous) {
      return false;
    }
    const { table } = this.#options;
    const latestColumns = widthOf([latest], table);
    const startsRow = latestColumns >= this.#columns && columns - latestColumns + 1 >= this.#columns;
    return startsRow || (columns > this.#columns && looksLikeRows([previous, latest], table));
  }

  #takeFragments(): Line[] {
    const { fragments } = this.#line;
    this.#line = { fragments: [], columns: 1, bytes: 0 };
    return fragments;
  }

  /** Emits the line as one row. Empty fragments around it remain blank lines, as in files with CR CR LF endings. */
  #endLine(): void {
    const fragments = this.#takeFragments();
    const from = fragments.findIndex((fragment) => !isEmpty(fragment));
    const to = fragments.findLastIndex((fragment) => !isEmpty(fragment));
    const cells = fragments.slice(from, to + 1);
    const { name, log } = this.#options;
    if (from === to) {
      this.#emitAll(fragments);
      return;
    }
    const { number } = fragments[from] as Line;
    if (this.#strayCount === 0) {
      log(`line ${number} of ${name} has a carriage return in an unquoted cell; such characters stay in their cells`);
    }
    const parts = cells.flatMap(({ data }) => [cr, data]);
    this.#emitAll(fragments.slice(0, from));
    this.#emit({ data: Buffer.concat(parts.slice(1)), number, end: (fragments[to] as Line).end });
    this.#strayCount += to - from;
    this.#emitAll(fragments.slice(to + 1));
  }

  #emitAll(records: readonly Line[]): void {
    for (const record of records) {
      this.#emit(record);
    }
  }

  #emit(record: Line): void {
    this.#output.push(this.#strayCount === 0 ? record : { ...record, number: record.number - this.#strayCount });
  }
}

/** The number of columns that the fragments have when they are joined. */
function widthOf(fragments: readonly Line[], table: Table): number {
  const dialect = { separator: separatorOf(table), hasEscapes: table.hasEscapes };
  return fragments.reduce(
    (columns, { data }) => columns + Math.max(0, countColumns(decodeLatin1(data), dialect) - 1),
    1,
  );
}

function separatorOf({ separator = "," }: Table): string {
  return decodeLatin1(Buffer.from(separator));
}

function isEmpty({ data, problem }: Line): boolean {
  return data.length === 0 && !problem;
}

/** The next read reuses the buffer of a line. */
function copyOf(line: Line): Line {
  return { ...line, data: new Uint8Array(line.data) };
}
