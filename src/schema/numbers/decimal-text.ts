// The payload of the registry's type `number`: a finite number as decimal text, in the grammar that brokers validate.

const decimal = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

/** Whether the text is a decimal number, such as `42`, `-3.5`, `.5` or `1e+21`, without white space. */
export function isDecimal(text: string): boolean {
  return decimal.test(text);
}

/** Returns the shortest text that parses to the same finite number. */
export function formatDouble(value: number): string {
  return Object.is(value, -0) ? "-0" : String(value);
}

/** Returns the nearest double. Throws `TypeError`. */
export function parseDouble(text: string): number {
  if (!isDecimal(text)) {
    throw new TypeError("expected a number as decimal text, such as -12.5");
  }
  const value = Number(text);
  if (!Number.isFinite(value)) {
    throw new TypeError("the number is too large for 64 bits");
  }
  return value;
}

/** Also reads an exact integer with a fraction or an exponent, because Danube's CLI prints `42.0`. Throws `TypeError`. */
export function parseInt64(text: string): bigint {
  const [match, sign, whole = "", fraction = "", exponent = "0"] = decimal.exec(text) ?? [];
  const digits = whole + fraction;
  const point = Math.max(0, whole.length + Number(exponent));
  if (match === undefined || /[1-9]/.test(digits.slice(point))) {
    throw new TypeError("expected an integer as decimal text, such as -12");
  }
  const start = digits.search(/[1-9]/);
  if (start < 0) {
    return 0n;
  }
  // The length is checked first, because an exponent can ask for billions of digits.
  const length = point - start;
  const value = length <= maxInt64Digits && BigInt(sign + digits.slice(start, point).padEnd(length, "0"));
  if (value === false || !isInt64(value)) {
    throw new TypeError("the integer is outside the range of a signed 64-bit integer");
  }
  return value;
}

const maxInt64Digits = 19;

export function isInt64(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}
