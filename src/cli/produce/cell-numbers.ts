// Parses numbers in the formats that spreadsheets and databases export.

/** The decimal separator of a file. A decimal point implies a comma as the thousands separator, and vice versa. */
export type Convention = "point" | "comma";

/** The decimal separator detected so far. `isAssumed` is true if it was guessed from an ambiguous number like 1.250. */
export interface NumberState {
  convention?: Convention | undefined;
  isAssumed?: boolean;
}

const forms: Readonly<Record<Convention, RegExp>> = {
  point: /^([-+−]?)([1-9]\d{0,2}(?:([,'’ \u00a0\u202f])\d{3})(?:\3\d{3})*|\d*)(?:\.(\d+))?(?:e([-+]?\d{1,4}))?$/i,
  comma: /^([-+−]?)([1-9]\d{0,2}(?:([.'’ \u00a0\u202f])\d{3})(?:\3\d{3})*|\d*)(?:,(\d+))?(?:e([-+]?\d{1,4}))?$/i,
};

interface Numeral {
  readonly sign: string;
  readonly whole: string;
  readonly fraction: string;
  readonly exponent: string | undefined;
}

const maxLength = 1_000;

function parse(text: string, convention: Convention): Numeral | undefined {
  const [, sign, whole = "", , fraction = "", exponent] =
    (text.length <= maxLength && forms[convention].exec(text)) || [];
  if (whole === "" && fraction === "") {
    return undefined;
  }
  const digits = whole.replace(/\D/g, "").replace(/^0+/, "") || "0";
  return { sign: sign && sign !== "+" ? "-" : "", whole: digits, fraction, exponent };
}

/** Detects whether a cell uses a decimal point or a decimal comma. Returns `undefined` if both or neither are valid. */
export function conventionOf(text: string): Convention | undefined {
  if (!text.includes(".") && !text.includes(",")) {
    return undefined;
  }
  const [point, comma] = [parse(text, "point"), parse(text, "comma")];
  return point && !comma ? "point" : comma && !point ? "comma" : undefined;
}

/** Records the decimal separator of a cell. Throws if it conflicts with earlier cells. */
export function learnConvention(state: NumberState, text: string): void {
  const shown = conventionOf(text);
  if (shown && state.convention && shown !== state.convention) {
    const why = state.isAssumed ? "earlier numbers such as 1.250 were read with" : "earlier numbers have";
    throw new Error(`the number has a decimal ${shown}, but ${why} a decimal ${state.convention}; use one convention`);
  }
  if (shown) {
    state.convention = shown;
    state.isAssumed = false;
  }
}

/**
 * Converts a cell to a JSON number, or returns `undefined` if it is not a number. Throws if the number is ambiguous,
 * or if `mustBeExact` is set and the number was rounded on export. Call {@link learnConvention} first.
 */
export function numberOf(state: NumberState, text: string, mustBeExact: boolean): string | undefined {
  const numeral = parse(text, state.convention ?? "point");
  if (!numeral) {
    return undefined;
  }
  if (text.includes(",") && (!state.convention || state.isAssumed)) {
    throw new Error("the comma may be a decimal or a thousands separator; write the number as 1250 or 1.25");
  }
  if (text.includes(".") && !state.convention) {
    state.convention = "point";
    state.isAssumed = true;
  }
  if (mustBeExact && isRounded(numeral)) {
    throw new Error("the number is in scientific notation and was rounded on export; export it with all digits");
  }
  const { sign, whole, fraction, exponent } = numeral;
  return `${sign}${whole}${fraction && `.${fraction}`}${exponent === undefined ? "" : `e${exponent}`}`;
}

/** Checks whether a number was rounded on export. Spreadsheets write numbers of 12 or more digits as 1.23457E+11. */
function isRounded({ whole, fraction, exponent }: Numeral): boolean {
  return exponent !== undefined && whole.length + Number(exponent) >= 12 && fraction.length < Number(exponent);
}
