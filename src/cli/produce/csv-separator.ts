import { Buffer } from "node:buffer";
import { countColumns, findClosingQuote, findColumn, readCells, type Table } from "./columns.ts";
import { decodeLatin1, type Line } from "./lines.ts";

/** Candidate separators, most common first. */
const separators = [",", ";", "\t", "|"];
/** Number of records from which the column separator and the decimal separator are detected. */
export const sampleRecords = 20;
/** An upper bound on the number of cells that are inspected in the sampled records. */
const maxSampledCells = 20_000;

interface DetectionOptions {
  name: string;
  table: Table;
  log(text: string): void;
}

/** Detects the separator that splits the most lines into the same number of columns. */
export function detectSeparator(lines: readonly Line[], { name, table, log }: DetectionOptions): string {
  const { impliedSeparator, keyColumnName, isCsv } = table;
  const sample = withoutQuotedText(lines.map(({ data }) => decodeLatin1(data)).join("\n")).split("\n", sampleRecords);
  if (impliedSeparator !== undefined && sample.some((text) => text.includes(impliedSeparator))) {
    return impliedSeparator;
  }
  const candidates = separators.flatMap((separator) => {
    const counts = sample.map((text) => countColumns(text, { separator })).filter((columns) => columns > 1);
    return [...new Set(counts)].map((columns) => ({
      separator,
      columns,
      lineCount: counts.filter((count) => count === columns).length,
    }));
  });
  const maxLineCount = Math.max(...candidates.map(({ lineCount }) => lineCount));
  let best = candidates.filter(({ lineCount }) => lineCount === maxLineCount);
  const withKeyColumn = best.filter(
    ({ separator }) => keyColumnName !== undefined && hasColumn(lines, separator, keyColumnName),
  );
  if (withKeyColumn.length > 0) {
    best = withKeyColumn;
  }
  // Prefer a separator other than the comma if the resulting cells look like numbers with a decimal comma.
  const withDecimalCommas = best.filter(
    ({ separator }) => separator !== "," && sample.some((text) => hasDecimals(text, separator)),
  );
  const [first, ...rest] = (withDecimalCommas.length > 0 ? withDecimalCommas : best).toSorted(
    (a, b) => b.columns - a.columns,
  );
  const separator = first?.separator ?? ",";
  const alternative = [...rest, ...best].find((candidate) => candidate.separator !== separator)?.separator;
  if (isCsv && alternative !== undefined) {
    log(
      `ambiguous column separator in ${name}: ${describeSeparator(separator)} or ${describeSeparator(alternative)}; using ${describeSeparator(separator)}, pass --separator to override`,
    );
  }
  return separator;
}

const describeSeparator = (separator: string) => (separator === "\t" ? "tabs" : `"${separator}"`);

function hasColumn([header]: readonly Line[], separator: string, name: string): boolean {
  try {
    return header !== undefined && findColumn(readCells(Buffer.from(header.data).toString(), { separator }), name) > 0;
  } catch {
    return false;
  }
}

function hasDecimals(text: string, separator: string): boolean {
  return text.split(separator, maxSampledCells).some((cell) => /^[-+]?\d[\d.]*,\d+$/.test(cell.trim()));
}

/** Removes the contents of quoted cells, so that they do not affect separator detection. */
function withoutQuotedText(text: string): string {
  const opening = /(?:^|[\n,;\t|]) *"/g;
  let result = "";
  let copied = 0;
  for (let count = 0; count < maxSampledCells && opening.test(text); count++) {
    const from = opening.lastIndex;
    const closeIndexes = [false, true].map((hasEscapes) => findClosingQuote(text, from, hasEscapes));
    const close = closeIndexes.find((index) => index !== undefined && endsCell(text, index + 1));
    if (close !== undefined) {
      result += text.slice(copied, from);
      copied = close;
      opening.lastIndex = close + 1;
    } else if (closeIndexes[0] === undefined && text.includes("\n", from)) {
      // The sample ends inside this cell. Keep the cell's first line, because the quote may be literal text.
      return result + text.slice(copied, text.indexOf("\n", from));
    }
  }
  return result + text.slice(copied);
}

function endsCell(text: string, index: number): boolean {
  const end = / *(?:$|[\n,;\t|])/y;
  end.lastIndex = index;
  return end.test(text);
}
