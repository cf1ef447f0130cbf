import { Buffer } from "node:buffer";
import { closing, columnsIn, placeOf, quotedCells, type Table } from "./columns.ts";
import { type Line, latin1 } from "./lines.ts";

/** Candidate separators, most common first. */
const separators = [",", ";", "\t", "|"];
/** Number of records from which the column separator and the decimal separator are detected. */
export const sampleRecords = 20;
/** An upper bound on the number of quoted cells in the sampled records. */
const maxQuotedCells = 20_000;

interface Detection {
  name: string;
  table: Table;
  say(text: string): void;
}

/** Detects the separator that splits the most lines into the same number of columns. */
export function separatorOf(lines: readonly Line[], { name, table, say }: Detection): string {
  const { likely, wanted, isCsv } = table;
  const sample = withoutQuotedText(lines.map(({ data }) => latin1(data)).join("\n")).split("\n", sampleRecords);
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
  // Prefer a separator other than the comma if the resulting cells look like numbers with a decimal comma.
  const others = best.filter(
    ({ separator }) => separator !== "," && sample.some((text) => hasDecimals(text, separator)),
  );
  const [first, ...rest] = (others.length > 0 ? others : best).toSorted((a, b) => b.columns - a.columns);
  const separator = first?.separator ?? ",";
  const other = [...rest, ...best].find((one) => one.separator !== separator)?.separator;
  if (isCsv && other !== undefined) {
    say(
      `ambiguous column separator in ${name}: ${shown(separator)} or ${shown(other)}; using ${shown(separator)}, pass --separator to override`,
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
  return text.split(separator).some((cell) => /^[-+]?\d[\d.]*,\d+$/.test(cell.trim()));
}

/** Removes the contents of quoted cells, so that they do not affect separator detection. */
function withoutQuotedText(text: string): string {
  const opening = /(?:^|[\n,;\t|]) *"/g;
  let result = "";
  let copied = 0;
  for (let count = 0; count < maxQuotedCells && opening.test(text); count++) {
    const from = opening.lastIndex;
    const closes = [false, true].map((hasEscapes) => closing(text, from, hasEscapes));
    const close = closes.find((at) => at !== undefined && endsCell(text, at + 1));
    if (close !== undefined) {
      result += text.slice(copied, from);
      copied = close;
      opening.lastIndex = close + 1;
    } else if (closes[0] === undefined && text.includes("\n", from)) {
      // The sample ends inside this cell. Keep the cell's first line, because the quote may be literal text.
      return result + text.slice(copied, text.indexOf("\n", from));
    }
  }
  return result + text.slice(copied);
}

function endsCell(text: string, at: number): boolean {
  const end = / *(?:$|[\n,;\t|])/y;
  end.lastIndex = at;
  return end.test(text);
}
