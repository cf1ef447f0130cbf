import { ColumnSums, type Readings, readAmount } from "./column-sums.ts";

/** The words with which spreadsheets and reports label a sum. */
const labels =
  "(?:grand )?(?:sub-?)?total(?:s|e|es|t)?|totaal|sum(?:a|ma|me)?|somme|gesamt(?:summe|ergebnis)?|razem|toplam|celkem|yhteensä|итого|всего|[合総总小][計计]|합계";
const labelPattern = new RegExp(`^(?:${labels}):?$`, "iu");
const mentionPattern = new RegExp(`(?:^|\\s)(?:${labels})(?:[\\s:]|$)`, "iu");

type RowKind = "data" | "totals" | "ambiguous";

/**
 * Recognizes a row of totals by its numbers, which are the sums of the rows above it. Small numbers do that by chance,
 * so the row also needs a label such as Total, or a gap: an empty cell where all rows above it have a value.
 */
export class TotalsDetector {
  readonly #all = new ColumnSums();
  /** The rows since the last header or subtotal. */
  #section = new ColumnSums();
  /** Whether each column has had a value in every row. */
  #isAlwaysFilled: boolean[] | undefined;

  startSection(): void {
    this.#section = new ColumnSums();
  }

  /** Classifies the next row, given its trimmed cells. */
  classify(texts: readonly string[]): RowKind {
    const row = texts.map(readAmount);
    const kinds = [this.#section, this.#all].map((sums) => this.#compare(texts, row, sums));
    const kind = kinds.includes("totals") ? "totals" : kinds.includes("ambiguous") ? "ambiguous" : "data";
    if (kind === "data") {
      this.#all.add(row);
      this.#section.add(row);
      this.#isAlwaysFilled = (this.#isAlwaysFilled ?? texts).map((wasFilled, i) => Boolean(wasFilled && texts[i]));
    } else {
      this.startSection();
    }
    return kind;
  }

  #compare(texts: readonly string[], row: readonly (Readings | undefined)[], sums: ColumnSums): RowKind {
    const first = texts.find(Boolean) ?? "";
    const hasLabel = labelPattern.test(first);
    const hasGap = this.#isAlwaysFilled?.some((isFilled, i) => isFilled && !texts[i]) ?? false;
    if (!hasLabel && !hasGap) {
      return "data";
    }
    const { isComplete, termCount } = sums.compare(row);
    const wordCount = texts.filter((text, i) => text && !row[i]).length;
    if (hasLabel) {
      if (isComplete && hasGap && wordCount === 1 && termCount > 1) {
        return "totals";
      }
      return termCount > (isComplete ? 0 : 1) ? "ambiguous" : "data";
    }
    // An ID or a date starts a row of data, whereas a word may be a label in any language.
    const minTermCount = !texts[0] || mentionPattern.test(first) ? 2 : /\d/.test(first) ? Number.POSITIVE_INFINITY : 3;
    return isComplete && wordCount <= 1 && termCount >= minTermCount ? "ambiguous" : "data";
  }
}
