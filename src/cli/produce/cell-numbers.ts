// Parses numbers in the formats that spreadsheets and databases export.

/** The decimal separator of a file. A decimal point implies a comma as the thousands separator, and vice versa. */
export type DecimalConvention = "point" | "comma";

/** The decimal separator that is known so far. */
export interface NumberState {
  convention?: DecimalConvention | undefined;
  /** Where `convention` comes from: `--decimal`, an unambiguous cell, or the default for a number such as 1.250. */
  source?: "option" | "cell" | "default" | undefined;
}

const patterns: Readonly<Record<DecimalConvention, RegExp>> = {
  point: /^([-+−]?)([1-9]\d{0,2}(?:([,'’ \u00a0\u202f])\d{3})(?:\3\d{3})*|\d*)(?:\.(\d+))?(?:e([-+]?\d{1,4}))?$/i,
  comma: /^([-+−]?)([1-9]\d{0,2}(?:([.'’ \u00a0\u202f])\d{3})(?:\3\d{3})*|\d*)(?:,(\d+))?(?:e([-+]?\d{1,4}))?$/i,
};

interface Numeral {
  readonly sign: string;
  readonly integer: string;
  readonly fraction: string;
  readonly exponent: string | undefined;
}

const maxLength = 1_000;

function parse(text: string, convention: DecimalConvention): Numeral | undefined {
  const [, sign, integer = "", grouping, fraction = "", exponent] =
    (text.length <= maxLength && patterns[convention].exec(text)) || [];
  // Scientific notation has no thousands separators, so 1.250E+03 has a decimal point.
  if (fraction === "" && (integer === "" || (grouping && exponent))) {
    return undefined;
  }
  const digits = integer.replace(/\D/g, "").replace(/^0+/, "") || "0";
  return { sign: sign && sign !== "+" ? "-" : "", integer: digits, fraction, exponent };
}

/** Detects whether a cell uses a decimal point or a decimal comma. Returns `undefined` if both or neither are valid. */
export function detectConvention(text: string): DecimalConvention | undefined {
  if (!text.includes(".") && !text.includes(",")) {
    return undefined;
  }
  const [point, comma] = [parse(text, "point"), parse(text, "comma")];
  return point && !comma ? "point" : comma && !point ? "comma" : undefined;
}

/** Whether a cell has a different value with each decimal separator, as 1.250 does. */
export function isAmbiguousNumber(text: string): boolean {
  return /[.,]/.test(text) && parse(text, "point") !== undefined && parse(text, "comma") !== undefined;
}

/** Records the decimal separator of a cell. Throws if it conflicts with earlier cells. */
export function recordConvention(state: NumberState, text: string): void {
  const detected = detectConvention(text);
  if (detected && state.convention && detected !== state.convention) {
    const reason = {
      option: `--decimal is ${state.convention}`,
      cell: `earlier numbers have a decimal ${state.convention}; use one convention`,
      default:
        "earlier numbers such as 1.250 were read with a decimal point; if that was wrong, resend them with --decimal comma",
    }[state.source ?? "cell"];
    throw new Error(`the number has a decimal ${detected}, but ${reason}`);
  }
  if (detected && state.source !== "option") {
    state.convention = detected;
    state.source = "cell";
  }
}

/**
 * Converts a cell to a JSON number, or returns `undefined` if it is not a number. Throws if the number is ambiguous,
 * or if `mustBeExact` is set and the number was rounded on export. Call {@link recordConvention} first.
 */
export function toJsonNumber(state: NumberState, text: string, mustBeExact: boolean): string | undefined {
  const numeral = parse(text, state.convention ?? "point");
  if (!numeral) {
    return undefined;
  }
  if (text.includes(",") && (!state.convention || state.source === "default")) {
    throw new Error(
      "the comma may be a decimal or a thousands separator; pass --decimal point to read 1,250 as 1250, or --decimal comma to read it as 1.25",
    );
  }
  if (text.includes(".") && !state.convention) {
    state.convention = "point";
    state.source = "default";
  }
  if (mustBeExact && isRounded(numeral)) {
    throw new Error("the number is in scientific notation and was rounded on export; export it with all digits");
  }
  const { sign, integer, fraction, exponent } = numeral;
  return `${sign}${integer}${fraction && `.${fraction}`}${exponent === undefined ? "" : `e${exponent}`}`;
}

/** Checks whether a number was rounded on export. Spreadsheets write numbers of 12 or more digits as 1.23457E+11. */
function isRounded({ integer, fraction, exponent }: Numeral): boolean {
  return exponent !== undefined && integer.length + Number(exponent) >= 12 && fraction.length < Number(exponent);
}
