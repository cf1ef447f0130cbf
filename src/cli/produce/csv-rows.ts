// Removes what an export has besides its header and its rows: a title, units, a second header, totals and notes.

import { normalizeName } from "./column-names.ts";
import type { Table } from "./columns.ts";
import { textsOf } from "./csv-cells.ts";
import { isAboveNumbers, isDashes, readRowCount } from "./csv-non-data.ts";
import { countFilled, findHeader, hasNumber, isComment } from "./csv-title.ts";
import { TotalsDetector } from "./csv-totals.ts";
import { isMostOf } from "./header-columns.ts";
import { copyLines, sampleLines, withRelease } from "./held-lines.ts";
import { isBlankLine, type Line } from "./lines.ts";

export interface RowOptions {
  name: string;
  table: Table;
  /** Whether `--skip-lines` has said where the header is. */
  isHeaderLocated?: boolean | undefined;
  /** The value of `--totals`. */
  totals?: "send" | "skip" | undefined;
  /** The value of `--non-data`. */
  nonData?: "send" | "skip" | undefined;
  fromLine: number;
  log(text: string): void;
}

/** The start of a second export that cannot be appended to the first. */
interface Stop {
  readonly firstLine: number;
  readonly reason: string;
}

/** The lines below a record that have been read. */
interface Below {
  readonly lines: readonly Line[];
  /** Whether the record must be classified without further lines. */
  readonly isComplete: boolean;
}

/** What becomes of a line: it is passed on, stops the import, is skipped, or waits for the lines below it. */
type Outcome = Line | Stop | "skip" | "wait";

const separateFilesHint = "pass each export as a file of its own";

/** Passes on the header, the rows and blank lines. A record that may or may not be a row gets a `problem`. */
export async function* keepHeaderAndRows(groups: AsyncIterable<Line[]>, options: RowOptions): AsyncGenerator<Line[]> {
  const isFilled = (line: Line) => !isBlankLine(line, options.table.separator);
  let filter: RowFilter | undefined;
  let held: Line[] = [];
  for await (const group of withRelease(groups, () => held.length > 0)) {
    const kept: Line[] = [];
    let lines = held.concat(group ?? []);
    held = [];
    if (!filter && lines.some(isFilled)) {
      const header = skipTitle(lines.filter(isFilled), options);
      filter = new RowFilter(header, options);
      kept.push(header);
      lines = lines.slice(lines.indexOf(header) + 1);
    }
    let next = 0;
    const getBelow = (): Below => ({
      lines: lines.slice(next, next + sampleLines).filter(isFilled),
      isComplete: !group || next + sampleLines <= lines.length,
    });
    for (const line of lines) {
      next++;
      const outcome = filter?.check(line, getBelow) ?? line;
      if (outcome === "wait") {
        held = copyLines(lines.slice(next - 1));
        break;
      }
      if (outcome === "skip") {
        continue;
      }
      if ("reason" in outcome) {
        yield kept.filter(({ number }) => number < outcome.firstLine);
        throw new Error(outcome.reason);
      }
      kept.push(outcome);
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
  /** The number of columns, up to the last one that has a name. */
  readonly #width: number;
  readonly #totals = new TotalsDetector();
  /** The first of the latest records that could be a title, if a header follows them. */
  #titleStart: number | undefined;
  /** The number of rows, blank lines and rows of dashes since the latest header. */
  #counts = { rows: 0, blanks: 0, dashes: 0 };

  constructor(header: Line, options: RowOptions) {
    this.#options = options;
    this.#header = header;
    this.#names = textsOf(header.cells).map(normalizeName);
    this.#nameSet = new Set(this.#names.filter(Boolean));
    this.#width = textsOf(header.cells).findLastIndex(Boolean) + 1;
    this.#observeQuoting(header);
  }

  check(line: Line, getBelow: () => Below): Outcome {
    if (isBlankLine(line, this.#options.table.separator)) {
      this.#counts.blanks++;
      return line;
    }
    if (!line.cells) {
      this.#counts.rows++;
      return line;
    }
    const texts = textsOf(line.cells);
    const names = texts.map(normalizeName);
    if (this.#isHeader(texts, names)) {
      return this.#checkSecondHeader(line);
    }
    const outcome = this.#checkOtherHeader(line, texts, names) ?? this.#checkNonData(line, texts, getBelow);
    if (outcome) {
      return outcome;
    }
    this.#counts.rows++;
    this.#observeQuoting(line);
    const { totals } = this.#options;
    const kind = totals === "send" ? "data" : this.#totals.classify(texts);
    this.#titleStart = kind === "data" && this.#mayBeTitle(texts) ? (this.#titleStart ?? line.number) : undefined;
    if (kind === "ambiguous" && totals === undefined) {
      return { ...line, problem: new Error("the record may be a row of totals; pass --totals skip or --totals send") };
    }
    return kind === "data" ? line : this.#skip(line, "a row of totals");
  }

  /** Recognizes dashes and units above the rows, a single cell among them, and their count below them. */
  #checkNonData(line: Line, texts: readonly string[], getBelow: () => Below): Outcome | undefined {
    const { nonData, table } = this.#options;
    if (nonData === "send" || line.problem) {
      return undefined;
    }
    const isFirst = this.#counts.rows === 0;
    if (isFirst && this.#counts.dashes === 0 && isDashes(texts, this.#names)) {
      this.#counts.dashes++;
      return this.#skip(line, "a row of dashes; --non-data send keeps it");
    }
    if (texts.length === 1 && this.#width > 1) {
      // An object needs a cell for each column.
      const hint = `pass --non-data skip if it is a note${table.wantsNames ? "" : ", or --non-data send if it is a row"}`;
      const problem = `too few columns: the header has ${this.#width}, the record has 1; ${hint}`;
      return this.#failOrSkip(line, "a single cell", problem);
    }
    if (this.#width === 1) {
      return this.#checkRowCount(line, texts, getBelow);
    }
    return isFirst ? this.#checkUnits(line, texts, getBelow()) : undefined;
  }

  #checkRowCount(line: Line, texts: readonly string[], getBelow: () => Below): Outcome | undefined {
    const count = readRowCount(texts);
    const { rows, blanks } = this.#counts;
    // In a single column, a blank line may be a row with NULL.
    if (count === undefined || count < rows || count > rows + blanks) {
      return undefined;
    }
    const { lines, isComplete } = getBelow();
    if (lines[0] && !this.#isHeader(textsOf(lines[0].cells))) {
      return undefined;
    }
    return lines[0] || isComplete ? this.#skip(line, "a count of the rows; --non-data send keeps it") : "wait";
  }

  #checkUnits(line: Line, texts: readonly string[], { lines, isComplete }: Below): Outcome | undefined {
    const records = lines.map(({ cells }) => textsOf(cells));
    const end = records.findIndex((record) => this.#isHeader(record));
    const isUnits = isAboveNumbers(texts, end < 0 ? records : records.slice(0, end), isComplete || end >= 0);
    if (!isUnits) {
      return isUnits === undefined ? "wait" : undefined;
    }
    const hint = `pass --non-data skip if it is a row of units, --skip-lines ${line.number - 1} if it is the header, or --non-data send if it is data`;
    return this.#failOrSkip(line, "text above numeric columns", `the record has text above numeric columns; ${hint}`);
  }

  #failOrSkip(line: Line, what: string, problem: string): Outcome {
    return this.#options.nonData === "skip" ? this.#skip(line, what) : { ...line, problem: new Error(problem) };
  }

  #isHeader(texts: readonly string[], names: readonly string[] = texts.map(normalizeName)): boolean {
    // A single name is much more likely to be a value too, so its spelling must be the same.
    return isSameRow(names, this.#names) && (this.#nameSet.size > 1 || isSameRow(texts, textsOf(this.#header.cells)));
  }

  #checkSecondHeader(line: Line): Outcome {
    const { name, fromLine } = this.#options;
    const { number } = line;
    const firstLine = this.#titleStart;
    this.#titleStart = undefined;
    this.#counts = { rows: 0, blanks: 0, dashes: 0 };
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
    return (this.#header.number > 1 && countFilled(texts) < this.#nameSet.size) || isComment(texts);
  }

  /** An exporter that writes `""` for NULL quotes all names and cells. */
  #observeQuoting(line: Line): void {
    this.#options.table.distinguishesEmpty ||= line.cells?.some(
      ({ value, isQuoted }, i) => !isQuoted && this.#names[i] && (line === this.#header || value === ""),
    );
  }

  #skip({ number }: Line, what: string): "skip" {
    const { name, fromLine, log } = this.#options;
    if (number >= fromLine) {
      log(`skipped line ${number} of ${name}, which is ${what}`);
    }
    return "skip";
  }
}

/** Compares cells, apart from empty ones at the end. */
function isSameRow(a: readonly string[], b: readonly string[]): boolean {
  return (a.length > b.length ? a : b).every((_, i) => (a[i] ?? "") === (b[i] ?? ""));
}
