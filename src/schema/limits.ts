import { isError } from "../lib/cross-realm.ts";

// Bounds on the time and memory that one message can take. docs/schemas.md lists them.

/** Levels of nested Avro records, or of JSON objects and arrays under a recursive schema. */
export const maxDepth = 500;

/** A message exceeds a limit. Unlike a mismatch, this ends the search for a matching branch of a union. */
export class LimitError extends Error {}

export function tooDeep(): LimitError {
  return new LimitError(`nesting exceeds the limit of ${maxDepth} levels`);
}

/** Libraries use stack frames of different sizes, so the stack may overflow before {@link maxDepth}. */
export const stackLimit: string = `nesting exceeds the limit of ${maxDepth} levels, or about 100 with a recursive JSON Schema`;

export function isStackOverflow(error: unknown): boolean {
  return isError(error) && /^(Maximum call stack size exceeded|too much recursion)/.test(String(error.message));
}

/** The levels of objects and arrays in parsed JSON. Throws a {@link LimitError} past {@link maxDepth}. */
export function checkDepth(json: unknown, above: number = 0): number {
  if (typeof json !== "object" || json === null) {
    return above;
  }
  if (above === maxDepth) {
    throw tooDeep();
  }
  let deepest = above + 1;
  for (const inner of Array.isArray(json) ? json : Object.values(json)) {
    if (typeof inner === "object") {
      deepest = Math.max(deepest, checkDepth(inner, above + 1));
    }
  }
  return deepest;
}

/** An allowance of work for one message. */
export class Budget {
  readonly #limit: number;
  readonly #unit: string;
  #left: number;

  constructor(limit: number, unit: string) {
    this.#limit = limit;
    this.#unit = unit;
    this.#left = limit;
  }

  /** Throws a {@link LimitError} once the budget is used up, and on every later call. */
  spend(amount: number): void {
    this.#left -= amount;
    if (this.#left < 0) {
      throw new LimitError(`the message exceeds the limit of ${this.#limit} ${this.#unit} for its size`);
    }
  }
}

/** For the values that Avro decodes from `bytes` bytes. Nulls, records and defaults take no bytes. */
export function valueBudget(bytes: number): Budget {
  return new Budget(Math.min(100_000 + 16 * bytes, 5_000_000), "decoded values");
}

/** For validating `bytes` bytes of JSON. With a recursive union, the steps can multiply at every level. */
export function validationBudget(bytes: number): Budget {
  return new Budget(Math.min(50_000 + 32 * bytes, 5_000_000), "validation steps");
}

/** For a validation that only serves a warning, and so must not delay the message. */
export function warningBudget(): Budget {
  return new Budget(5_000, "validation steps");
}
