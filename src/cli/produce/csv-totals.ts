/** The words with which spreadsheets and reports label a sum. */
const labelPattern =
  /(?<!\p{L})(?:(?:sub)?total(?:s|e|es|t)?|totaal|sum(?:a|ma|me)?|somme|gesamt\p{L}*|ergebnis|razem|toplam|celkem|yhteensä|итого|всего)(?!\p{L})|[合総总小][計计]|합계/iu;
const amountPattern = /^\p{Sc}?\s?(-?)\p{Sc}?(\d[\d\s.,'’]*)\p{Sc}?$/u;

/** A number, and the error that rounding may have caused. */
interface Amount {
  readonly value: number;
  readonly tolerance: number;
}

/** A cell's number if read with a decimal point and with a decimal comma, as the file's convention may be unknown. */
type Readings = readonly Amount[];

/** The sums of each column over some rows. */
class Sums {
  rowCount = 0;
  readonly #columns: (Readings | undefined)[] = [];

  add(row: readonly (Readings | undefined)[]): void {
    this.rowCount++;
    for (const [i, readings] of row.entries()) {
      const sums = this.#columns[i];
      this.#columns[i] = readings?.map((amount, j) => plus(amount, sums?.[j])) ?? sums;
    }
  }

  matches(column: number, readings: Readings): boolean {
    return readings.some(({ value, tolerance }, j) => {
      const sum = this.#columns[column]?.[j];
      return sum !== undefined && Math.abs(sum.value - value) <= sum.tolerance + tolerance;
    });
  }
}

/**
 * Recognizes a row of totals by its numbers, which are the sums of the rows above it. Small numbers do that by chance,
 * so the row also needs a label such as Total, or a gap: an empty cell where all rows above it have a value.
 */
export class TotalsDetector {
  readonly #all = new Sums();
  /** The rows since the last header or subtotal. */
  #section = new Sums();
  /** Whether each column has had a value in every row. */
  #isAlwaysFilled: boolean[] | undefined;

  startSection(): void {
    this.#section = new Sums();
  }

  /** Classifies the next row, given its trimmed cells. */
  classify(texts: readonly string[]): "data" | "totals" | "ambiguous" {
    const row = texts.map(readAmount);
    const kind = this.#classify(texts, row);
    if (kind === "data") {
      this.#all.add(row);
      this.#section.add(row);
      this.#isAlwaysFilled = (this.#isAlwaysFilled ?? texts).map((wasFilled, i) => Boolean(wasFilled && texts[i]));
    } else {
      this.startSection();
    }
    return kind;
  }

  #classify(texts: readonly string[], row: readonly (Readings | undefined)[]): "data" | "totals" | "ambiguous" {
    const hasLabel = labelPattern.test(texts.find(Boolean) ?? "");
    const hasGap = this.#isAlwaysFilled?.some((isFilled, i) => isFilled && !texts[i]) ?? false;
    if (!hasLabel && !hasGap) {
      return "data";
    }
    const amounts = row.flatMap((readings, column) => (readings?.[0]?.value ? [{ readings, column }] : []));
    const wordCount = texts.filter((text, i) => text && !row[i]).length;
    for (const sums of [this.#section, this.#all]) {
      const matchCount = amounts.filter(({ readings, column }) => sums.matches(column, readings)).length;
      const isSum = matchCount > 0 && matchCount === amounts.length;
      if (hasLabel && isSum && hasGap && wordCount === 1 && sums.rowCount > 1) {
        return "totals";
      }
      const isSuspect = hasLabel
        ? isSum || (matchCount > 0 && sums.rowCount > 1)
        : isSum && wordCount <= 1 && sums.rowCount > (texts[0] ? 2 : 1);
      if (isSuspect) {
        return "ambiguous";
      }
    }
    return "data";
  }
}

function readAmount(text: string): Readings | undefined {
  const [, sign, digits] = amountPattern.exec(text) ?? [];
  if (digits === undefined) {
    return undefined;
  }
  return [".", ","].map((mark) => {
    const [whole = "", fraction = ""] = digits.split(mark).map((part) => part.replaceAll(/\D/g, ""));
    // A spreadsheet adds the exact values, but exports them as they are displayed.
    return { value: Number(`${sign}${whole}.${fraction}`), tolerance: fraction ? 0.5 / 10 ** fraction.length : 0 };
  });
}

function plus(a: Amount, b: Amount | undefined): Amount {
  return b ? { value: a.value + b.value, tolerance: a.tolerance + b.tolerance } : a;
}
