import { classOf } from "../../lib/cross-realm.ts";
import { restoreNumbers } from "../../lib/json-tokens.ts";
import type { ValidationResult } from "./standard/standard-schema.ts";
import { type Container, memberOf } from "./standard/values.ts";

// Other languages write 64-bit IDs as JSON numbers, which `JSON.parse` rounds. A Standard Schema that turns such a
// number into a bigint or a string would deliver another ID, so it gets the digits as a string instead. All other
// members stay doubles, because handlers calculate with them and forward them.

/** Integers with fewer digits are exact as doubles. V8 searches for this ten times as fast as for `\d{16}`. */
const longDigitRun = /* @__PURE__ */ new RegExp("\\d".repeat(16));
const longInteger = /^-?\d{16,}$/;

/** Marks a long integer in parsed JSON. */
class LongInteger {
  readonly digits: string;

  constructor(digits: string) {
    this.digits = digits;
  }
}

/** Validates the JSON that was `parsed` from `text`. The result is a violation if an integer would be rounded. */
export function validateExactly(
  text: string,
  parsed: unknown,
  check: (input: unknown) => ValidationResult,
): ValidationResult {
  const first = check(parsed);
  const converted = first.violation === undefined && longDigitRun.test(text) && findLongIntegers(first.value);
  if (!converted || converted.size === 0) {
    return first;
  }
  const { input, written, replaced } = restoreDigits(text, first.value, converted);
  if (replaced.length === 0) {
    return first;
  }
  const second = check(input);
  const delivered = findLongIntegers(second.value);
  // Of several members that round to the same double, the schema may strip all but one.
  const exact = new Set(written.filter((digits) => delivered.has(digits)).map(Number));
  if (replaced.every((digits) => exact.has(Number(digits)))) {
    return second;
  }
  // A JavaScript producer writes its doubles in this form, so the first result is what it has validated.
  if (replaced.every((digits) => digits === String(Number(digits)))) {
    return first;
  }
  const problem = "an integer above 2^53 would be rounded before it becomes a bigint or a string";
  const fix = "let the schema accept it as a string of digits, as z.coerce.bigint() does";
  return { violation: `${problem}; ${fix}${second.violation === undefined ? "" : ` (${second.violation})`}` };
}

/** Collects the bigints and strings that may stem from a long integer. A transform can move them anywhere. */
function findLongIntegers(output: unknown): Set<string> {
  const found = new Set<string>();
  const containers = new Set<object>([[output]]);
  // The loop also visits the containers that it adds, each once, since a transform may return a cyclic value.
  for (const container of containers) {
    const isCollection = Array.isArray(container) || ["Map", "Set"].includes(classOf(container));
    for (const member of isCollection ? (container as Iterable<unknown>) : Object.values(container)) {
      if (typeof member === "object" && member !== null && !ArrayBuffer.isView(member)) {
        containers.add(member);
      } else if ((typeof member === "bigint" || typeof member === "string") && isUnsafe(Number(member))) {
        found.add(String(member));
      }
    }
  }
  return found;
}

function isUnsafe(number: number): boolean {
  return Math.abs(number) > Number.MAX_SAFE_INTEGER;
}

interface RestoredDigits {
  readonly input: unknown;
  /** The digits of all long integers in the text. */
  readonly written: readonly string[];
  /** The digits that `input` has as strings. */
  readonly replaced: readonly string[];
}

/** Parses `text` with a string of digits for each integer whose rounded value is among the `converted` of `output`. */
function restoreDigits(text: string, output: unknown, converted: ReadonlySet<string>): RestoredDigits {
  const written: string[] = [];
  const replaced: string[] = [];

  function restore(member: unknown, outputMember: unknown): unknown {
    if (member instanceof LongInteger) {
      const { digits } = member;
      const rounded = Number(digits);
      const forms = [String(rounded), ...(Number.isFinite(rounded) ? [String(BigInt(rounded))] : [])];
      written.push(digits);
      if (outputMember === rounded || !forms.some((form) => form !== digits && converted.has(form))) {
        return rounded;
      }
      replaced.push(digits);
      return digits;
    }
    if (typeof member === "object" && member !== null) {
      for (const [key, inner] of Object.entries(member)) {
        (member as Container)[key] = restore(inner, memberOf(outputMember, key));
      }
    }
    return member;
  }

  const isLong = (number: string): boolean => longInteger.test(number);
  const marked = restoreNumbers(JSON.parse(text), text, isLong, (digits) => new LongInteger(digits));
  return { input: restore(marked, output), written, replaced };
}
