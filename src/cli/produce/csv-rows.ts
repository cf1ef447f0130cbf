// Removes what an export has besides its header and its rows: a title, the header of a second export, and totals.

import { normalizeName } from "./column-names.ts";
import type { Table } from "./columns.ts";
import { textsOf } from "./csv-cells.ts";
import { countFilled, findHeader, hasNumber, isComment } from "./csv-title.ts";
import { TotalsDetector } from "./csv-totals.ts";
import { isMostOf } from "./header-columns.ts";
import { isBlankLine, type Line } from "./lines.ts";

export interface RowOptions {
  name: string;
  table: Table;
  /** Whether `--skip-lines` has said where the header is. */
  isHeaderLocated?: boolean | undefined;
  /** The value of `--totals`. */
  totals?: "send" | "skip" | undefined;
  fromLine: number;
  log(text: string): void;
}

/** The start of a second export that cannot be appended to the first. */
interface Stop {
  readonly firstLine: number;
  readonly reason: string;
}

const separateFilesHint = "pass each export as a file of its own";

/** Passes on the header, the rows and blank lines. A record that may or may not be a row gets a `problem`. */
export async function* keepHeaderAndRows(groups: AsyncIterable<Line[]>, options: RowOptions): AsyncGenerator<Line[]> {
  const isFilled = (line: Line) => !isBlankLine(line, options.table.separator);
  let filter: RowFilter | undefined;
  for await (const group of groups) {
    const kept: Line[] = [];
    let rest = group;
    if (!filter && group.some(isFilled)) {
      const header = skipTitle(group.filter(isFilled), options);
      filter = new RowFilter(header, options);
      kept.push(header);
      rest = group.slice(group.indexOf(header) + 1);
    }
    for (const line of rest) {
      const result = filter && isFilled(line) ? filter.check(line) : line;
      if (result && "reason" in result) {
        yield kept.filter(({ number }) => number < result.firstLine);
        throw new Error(result.reason);
      }
      if (result) {
        kept.push(result);
      }
    }
    yield kept;
  }
}

/** Returns the header among the first records. Throws if the lines above it may be part of the table. */
function skipTitle(records: readonly Line[], { name, table, isHeaderLocated, log }: RowOptions): Line {
  const { index, isCertain } = findHeader(records, table.types);
  const [first, header] = [records[0] as Line, records[index] as Line];
  // A first record without cells is reported as an invalid header.
  if (index === 0 || !first.cells || (isHeaderLocated && !isCertain)) {
    return first;
  }
  const lastLine = header.number - 1;
  if (!isCertain) {
    throw new Error(
      `the header of ${name} seems to be on line ${header.number}; pass --skip-lines ${lastLine} to skip the lines above it, or --skip-lines ${first.number - 1} if it is on line ${first.number}`,
    );
  }
  log(`skipped ${describeLines(first.number, lastLine)} of ${name}, above the header on line ${header.number}`);
  return header;
}

function describeLines(first: number, last: number): string {
  return first === last ? `line ${first}` : `lines ${first} to ${last}`;
}

/** Checks the records below the header, in their order. */
class RowFilter {
  readonly #options: RowOptions;
  readonly #header: Line;
  /** The normalized names of the header. */
  readonly #names: readonly string[];
  readonly #nameSet: ReadonlySet<string>;
  readonly #totals = new TotalsDetector();
  /** The first of the latest records that could be a title, if a header follows them. */
  #titleStart: number | undefined;

  constructor(header: Line, options: RowOptions) {
    this.#options = options;
    this.#header = header;
    this.#names = textsOf(header.cells).map(normalizeName);
    this.#nameSet = new Set(this.#names.filter(Boolean));
    this.#observeQuoting(header);
  }

  /** Checks a record that is not blank. Returns `undefined` to skip it. */
  check(line: Line): Line | Stop | undefined {
    if (!line.cells) {
      return line;
    }
    const texts = textsOf(line.cells);
    const names = texts.map(normalizeName);
    if (this.#isHeader(texts, names)) {
      return this.#checkSecondHeader(line);
    }
    const otherHeader = this.#checkOtherHeader(line, texts, names);
    if (otherHeader) {
      return otherHeader;
    }
    this.#observeQuoting(line);
    const { totals } = this.#options;
    const kind = totals === "send" ? "data" : this.#totals.classify(texts);
    this.#titleStart = kind === "data" && this.#mayBeTitle(texts) ? (this.#titleStart ?? line.number) : undefined;
    if (kind === "ambiguous" && totals === undefined) {
      return { ...line, problem: new Error("the record may be a row of totals; pass --totals skip or --totals send") };
    }
    return kind === "data" ? line : this.#skip(line, "a row of totals");
  }

  #isHeader(texts: readonly string[], names: readonly string[]): boolean {
    // A single name is much more likely to be a value too, so its spelling must be the same.
    return isSameRow(names, this.#names) && (this.#nameSet.size > 1 || isSameRow(texts, textsOf(this.#header.cells)));
  }

  #checkSecondHeader(line: Line): Line | Stop | undefined {
    const { name, fromLine } = this.#options;
    const { number } = line;
    const firstLine = this.#titleStart;
    this.#titleStart = undefined;
    this.#totals.startSection();
    if (firstLine !== undefined && number > fromLine) {
      const problem = `${describeLines(firstLine, number - 1)} of ${name} may be the title of the second header on line ${number}`;
      return { firstLine, reason: `${problem}; ${separateFilesHint}, or resume with --from-line ${number}` };
    }
    return this.#nameSet.size > 1 ? this.#skip(line, "a second header") : this.#suspect(line, "a second header");
  }

  /** Recognizes a second header that differs from the first. */
  #checkOtherHeader(line: Line, texts: readonly string[], names: readonly string[]): Line | Stop | undefined {
    const known = new Set(names.filter((name) => this.#nameSet.has(name)));
    if (known.size === 0) {
      return undefined;
    }
    const stop = (problem: string): Stop => ({
      firstLine: this.#titleStart ?? line.number,
      reason: `line ${line.number} of ${this.#options.name} ${problem}; ${separateFilesHint}`,
    });
    const last = this.#names.length - 1;
    if (names.length === 2 * last + 1 && last > 0 && isSameRow(names.slice(last + 1), this.#names.slice(1))) {
      return stop("ends with a second header, because the line ending before it is missing");
    }
    const others = texts.filter((_, i) => !known.has(names[i] as string));
    if (known.size === 1 || !isMostOf(known.size, this.#names) || hasNumber(others)) {
      return undefined;
    }
    // Below moved columns, every row would be misread. Otherwise, the record may be a row of labels, or data.
    return names.some((name, i) => known.has(name) && name !== this.#names[i])
      ? stop("is a second header, with the columns in other places")
      : this.#suspect(line, "a second header, with other columns");
  }

  /** Fails a line, unless the user overrules the suspicion by resuming at it. */
  #suspect(line: Line, what: string): Line {
    const problem = new Error(`the record may be ${what}; if it is data, --from-line ${line.number} sends it`);
    return line.number === this.#options.fromLine ? line : { ...line, problem };
  }

  /** A row with empty cells looks like a padded title, so it counts only if the first export had a title too. */
  #mayBeTitle(texts: readonly string[]): boolean {
    const isNarrow = countFilled(texts) < this.#nameSet.size && (texts.length === 1 || this.#header.number > 1);
    return isNarrow || isComment(texts);
  }

  /** An exporter that writes `""` for NULL quotes all names and cells. */
  #observeQuoting(line: Line): void {
    this.#options.table.distinguishesEmpty ||= line.cells?.some(
      ({ value, isQuoted }, i) => !isQuoted && this.#names[i] && (line === this.#header || value === ""),
    );
  }

  #skip({ number }: Line, what: string): undefined {
    const { name, fromLine, log } = this.#options;
    if (number >= fromLine) {
      log(`skipped line ${number} of ${name}, which is ${what}`);
    }
  }
}

/** Compares cells, apart from empty ones at the end. */
function isSameRow(a: readonly string[], b: readonly string[]): boolean {
  return (a.length > b.length ? a : b).every((_, i) => (a[i] ?? "") === (b[i] ?? ""));
}
