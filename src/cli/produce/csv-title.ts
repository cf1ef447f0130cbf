// Finds the header of a file that may start with a title or comments.

import { textsOf } from "./csv-cells.ts";
import { type ColumnTypes, createFieldCounter, isMostOf } from "./header-columns.ts";
import type { Line } from "./lines.ts";

/** The trimmed cells of a record. */
type Texts = readonly string[];

/** The position of a header among the first records. */
export interface HeaderPosition {
  readonly index: number;
  /** Whether the records above it cannot be part of the table. */
  readonly isCertain: boolean;
}

/** Whether a line, or its cells, are a comment. Column names such as `#` and `#id` have no space after the sign. */
export function isComment(line: string | Texts): boolean {
  return /^#(?![^\s#])/.test(String(line));
}

/** Whether a record has a number, date or time, which is rare for a header. */
export function hasNumber(texts: Texts): boolean {
  return texts.some((text) => /^[-+]?\.?\d[\d\s.,:/TZ+-]*$/.test(text));
}

/** The number of cells that are not empty. */
export function countFilled(texts: Texts): number {
  return texts.filter(Boolean).length;
}

/**
 * Finds the header among records that are not blank: the one that names the most fields of the schema. Without such a
 * record, their shape decides, which is never certain.
 */
export function findHeader(lines: readonly Line[], types: ColumnTypes | undefined): HeaderPosition {
  const records = lines.map(({ cells }) => textsOf(cells));
  const counts = records.map(createFieldCounter(types));
  const maxCount = counts.reduce((max, count) => Math.max(max, count), 0);
  const index = counts.indexOf(maxCount);
  const header = records[index] ?? [];
  const byShape = findByShape(records);
  if (maxCount > 0 && (index === byShape || isMostOf(maxCount, header))) {
    const isTitle = (texts: Texts) => isComment(texts) || countFilled(texts) < countFilled(header);
    return { index, isCertain: records.slice(0, index).every(isTitle) };
  }
  return counts[0] === 0 ? { index: byShape, isCertain: byShape === 0 } : { index: 0, isCertain: true };
}

/** Returns the index of the record below the comments at which the table reaches its width. */
function findByShape(records: readonly Texts[]): number {
  const start = records.findIndex((texts) => !isComment(texts));
  const [lastComment, first] = [records[start - 1], records[start]];
  if (!first) {
    // The header follows these comments, or is the last of them.
    return records.length - 1;
  }
  // NumPy and others write the header as the last comment.
  let header = lastComment?.length === first.length && hasNumber(first) ? start - 1 : start;
  let widthAbove = widthOf(first);
  for (const [i, texts] of records.entries()) {
    if (i > start && widthOf(texts) > widthAbove) {
      header = startsTable(texts, widthAbove, records.slice(i + 1)) ? i : header;
      widthAbove = widthOf(texts);
    }
  }
  return header;
}

/** Tells a header from a row that is too wide, because of an unquoted separator, a side note or R's row names. */
function startsTable(texts: Texts, widthAbove: number, below: readonly Texts[]): boolean {
  const hasSameLength = ({ length }: Texts) => length === texts.length;
  if (hasNumber(texts)) {
    return widthOf(texts) > widthAbove + 1 && below.every(hasSameLength);
  }
  const hasSideNote = widthOf(texts) <= texts.findLastIndex(Boolean);
  const continuesTable = widthAbove > 1 && (hasSideNote || below.some(({ length }) => length === widthAbove));
  return !continuesTable && (below.length === 0 || below.some(hasSameLength));
}

/** Ignores the empty cells with which a spreadsheet pads a title. Leading ones count, as they head an index. */
function widthOf(texts: Texts): number {
  return Math.max(0, texts.findIndex(Boolean)) + countFilled(texts);
}
