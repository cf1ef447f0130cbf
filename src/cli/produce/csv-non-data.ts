// Recognizes the records that database clients and instruments write around their rows. All take trimmed cells.

import { countFilled } from "./csv-title.ts";

type Texts = readonly string[];

/** Matches a number, date or time, with any signs around it, such as `1.5e-3`, `$1,250` or `<0.5`. */
const numberPattern = /^[^\p{L}\d]*\d[\P{L}eETZ]*$/u;
/** Matches what exporters write for a missing or infinite number. The case matters, because nA is a unit. */
const missingPattern =
  /^(?:[-–—.?]*|NA|na|<NA>|#?N\/A|n\/a|n\.a\.|N\.A\.|#[A-Z/0]+[!?]|NULL|[Nn]ull|\\N|[Nn]one|nil|NaN|NAN|nan|NaT|[-+]?(?:[Ii]nf|INF|Infinity))$/;

const isNumber = (text: string): boolean => numberPattern.test(text);
const isWord = (text: string): boolean => !isNumber(text) && !missingPattern.test(text);

/** Returns the N of psql's `(N rows)`, or of SQL Server's `(N rows affected)`. */
export function readRowCount(texts: Texts): number | undefined {
  const count = texts.length === 1 && /^\((\d+) row(?:s|\(s\))?(?: affected)?\)$/.exec(texts[0] as string)?.[1];
  return count ? Number(count) : undefined;
}

/** Whether a record consists of dashes. A lone dash is a missing value, unless it underlines a one-letter header. */
export function isDashes(texts: Texts, names: Texts): boolean {
  const text = texts.join("");
  const underlinesEachName = texts.every((cell, i) => cell.includes("-") || !names[i]);
  return (
    underlinesEachName &&
    /^[-+|:\s]*$/.test(text) &&
    (/-.*-/.test(text) || (text === "-" && names.join("").length === 1))
  );
}

/**
 * Whether a record has no number, but different texts above numeric columns, as units and column names have. Returns
 * `undefined` if that depends on more records than those `below`, unless these are all that can be had.
 */
export function isAboveNumbers(texts: Texts, below: readonly Texts[], isComplete: boolean): boolean | undefined {
  if (texts.some(isNumber)) {
    return false;
  }
  // A note says nothing about the columns, and a second line of labels may follow the first.
  const records = below.filter((record) => countFilled(record) > 1);
  const labelCount = records[0]?.some(isNumber) ? 0 : 1;
  const rows = records.slice(labelCount);
  const labels = texts.filter((text, i) => {
    const cells = rows.map((row) => row[i] ?? "");
    return text !== "" && !cells.some(isWord) && (!isComplete || cells.filter(isNumber).length > labelCount);
  });
  if (new Set(labels).size < 2 || !labels.some(isWord)) {
    return false;
  }
  return isComplete || undefined;
}
