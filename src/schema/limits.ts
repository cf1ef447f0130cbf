import { isError } from "../lib/cross-realm.ts";

// Limits on the time and memory spent on one message. They are documented in docs/schemas.md.

/** Maximum nesting depth of Avro records, and of JSON objects and arrays under a recursive schema. */
export const maxDepth = 500;

/** Thrown when a message exceeds a limit. Unlike a type mismatch, this error stops the search for a union branch. */
export class LimitError extends Error {}

export function tooDeep(): LimitError {
  return new LimitError(`nesting exceeds the limit of ${maxDepth} levels`);
}

/**
 * The error message for a stack overflow. The stack may overflow before {@link maxDepth} is reached, because stack
 * frame sizes vary by library.
 */
export const stackLimit: string = `nesting exceeds the limit of ${maxDepth} levels (about 100 levels with a recursive JSON Schema)`;

export function isStackOverflow(error: unknown): boolean {
  return isError(error) && /^(Maximum call stack size exceeded|too much recursion)/.test(String(error.message));
}

/** Returns the nesting depth of parsed JSON. Throws a {@link LimitError} if it exceeds {@link maxDepth}. */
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

/** Limits the work spent on one message. */
export class Budget {
  readonly #limit: number;
  readonly #unit: string;
  #left: number;

  constructor(limit: number, unit: string) {
    this.#limit = limit;
    this.#unit = unit;
    this.#left = limit;
  }

  /** Deducts `amount`. Throws a {@link LimitError} once the budget is exhausted, and on every later call. */
  spend(amount: number): void {
    this.#left -= amount;
    if (this.#left < 0) {
      throw new LimitError(`the message exceeds the limit of ${this.#limit} ${this.#unit} allowed for its size`);
    }
  }
}

/**
 * Creates the budget that limits the number of values decoded from an Avro message. Nulls, records and defaults occupy
 * no bytes, so the message size alone does not limit the number of values.
 */
export function valueBudget(bytes: number): Budget {
  return new Budget(Math.min(100_000 + 16 * bytes, 5_000_000), "decoded values");
}

/**
 * Creates the step budget for validating a JSON payload of the given size. A budget is needed because a recursive union
 * can multiply the number of steps at every nesting level.
 */
export function validationBudget(bytes: number): Budget {
  return new Budget(Math.min(50_000 + 32 * bytes, 5_000_000), "validation steps");
}

/** Creates a small budget for a validation that only produces a warning. Such a validation must not delay delivery. */
export function warningBudget(): Budget {
  return new Budget(5_000, "validation steps");
}
