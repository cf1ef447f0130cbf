import process from "node:process";
import { wrapWords } from "./word-wrap.ts";

const minWidth = 8;

/** Returns the terminal width. Returns infinity if the output is not a terminal, so that rows are not wrapped. */
const screenWidth = () => (process.stdout.isTTY ? process.stdout.columns || 80 : Number.POSITIVE_INFINITY);

/** Formats a table, wrapping the widest columns to fit. Control characters in cells are replaced with spaces. */
export function formatTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  width: number = screenWidth(),
): string {
  const cells = [headings, ...rows].map((row) => row.map(toSingleLine));
  const widths = headings.map((_, i) => cells.reduce((widest, row) => Math.max(widest, row[i]?.length ?? 0), 0));
  while (widths.reduce((sum, columnWidth) => sum + 2 + columnWidth) > width && Math.max(...widths) > minWidth) {
    widths[widths.lastIndexOf(Math.max(...widths))] = Math.max(...widths) - 1;
  }
  const lines = cells.flatMap((row) => {
    const pieces = row.map((cell, i) => wrapCell(cell, widths[i] ?? cell.length));
    return Array.from({ length: Math.max(...pieces.map(({ length }) => length)) }, (_, line) =>
      pieces
        .map((cell, i) => (cell[line] ?? "").padEnd(widths[i] ?? 0))
        .join("  ")
        .trimEnd(),
    );
  });
  return lines.join("\n");
}

/** Also breaks words that exceed the width, so that the columns stay aligned. */
function wrapCell(text: string, width: number): string[] {
  return text.length <= width
    ? [text]
    : wrapWords(text, width).flatMap((line) => line.match(new RegExp(`.{1,${width}}`, "gu")) ?? []);
}

/** Replaces newlines and other control characters with a space. */
export function toSingleLine(text: string): string {
  return text.replace(/\p{Cc}+/gu, " ");
}
