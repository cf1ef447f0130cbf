/** Matches a number with an optional currency or unit, such as `-$1,250.50`, `(20.00)` or `30,00 kr`. */
const amountPattern = /^([(-]?)(?:\p{L}{0,2}\p{Sc}\s?|\p{Lu}{3}\s)?(-?)(\d[\d\s.,'’]*)(?:\p{Sc}|%|\p{L}{1,3})?\)?$/u;
/** Limits the share of a sum that rounding explains, because the error bound grows with each row. */
const maxRoundingShare = 0.02;
const floatError = 1e-9;

/** A number, and the error that rounding may have caused: a spreadsheet adds exact values, but exports rounded ones. */
interface Amount {
  readonly value: number;
  readonly error: number;
}

/** A cell's number if read with a decimal point and with a decimal comma, as the file's convention may be unknown. */
export type Readings = readonly Amount[];

type Row = readonly (Readings | undefined)[];

/** Reads a cell as a number, more leniently than a conversion may. */
export function readAmount(text: string): Readings | undefined {
  const [, outerSign, innerSign, digits] = amountPattern.exec(text) ?? [];
  if (digits === undefined) {
    return undefined;
  }
  const sign = outerSign || innerSign ? -1 : 1;
  return [".", ","].map((mark) => {
    const [whole = "", fraction = ""] = digits.split(mark).map((part) => part.replaceAll(/\D/g, ""));
    return { value: sign * Number(`${whole}.${fraction}`), error: 0.5 / 10 ** fraction.length };
  });
}

/** The sums of each column over some rows. Zeros do not count as terms. */
export class ColumnSums {
  readonly #columns: ({ readonly sums: Readings; readonly termCount: number } | undefined)[] = [];

  add(row: Row): void {
    for (const [i, readings] of row.entries()) {
      if (readings?.[0]?.value) {
        const { sums = [], termCount = 0 } = this.#columns[i] ?? {};
        this.#columns[i] = { sums: readings.map((amount, j) => plus(amount, sums[j])), termCount: termCount + 1 };
      }
    }
  }

  /** Returns whether all numbers of a row are sums, and the most terms that any such sum has. */
  compare(row: Row): { isComplete: boolean; termCount: number } {
    let isComplete = true;
    let termCount = 0;
    for (const [i, readings = []] of row.entries()) {
      const column = this.#columns[i];
      if (column && readings.some((amount, j) => isClose(amount, column.sums[j] as Amount))) {
        termCount = Math.max(termCount, column.termCount);
      } else if (readings[0]?.value) {
        isComplete = false;
      }
    }
    return { isComplete, termCount };
  }
}

function plus(a: Amount, b: Amount | undefined): Amount {
  return b ? { value: a.value + b.value, error: a.error + b.error } : a;
}

function isClose(amount: Amount, sum: Amount): boolean {
  const tolerance = Math.min(amount.error + sum.error, maxRoundingShare * Math.abs(sum.value));
  return Math.abs(amount.value - sum.value) <= tolerance + floatError;
}
