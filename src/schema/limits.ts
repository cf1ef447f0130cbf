import { isError } from "../lib/cross-realm.ts";
import { now } from "../lib/time.ts";

// Limits on the time and memory spent on one message. They are documented in docs/schema-formats.md.

/** Maximum nesting depth of Avro records. */
export const maxDepth = 500;

/** Thrown when a message exceeds a limit. Unlike a type mismatch, this error stops the search for a union branch. */
export class LimitError extends Error {}

export function depthLimitError(): LimitError {
  return new LimitError(`nesting exceeds the limit of ${maxDepth} levels`);
}

/** The error message for a stack overflow. The depth at which it occurs varies by library and runtime. */
export const stackLimitMessage: string = "nesting exceeds the limit of the call stack";

export function isStackOverflow(error: unknown): boolean {
  return isError(error) && /^(Maximum call stack size exceeded|too much recursion)/.test(String(error.message));
}

/** Limits the work spent on one message. */
export class Budget {
  readonly #limit: number;
  readonly #unit: string;
  readonly #option: string | undefined;
  #remaining: number;

  /** `option` is the name of the schema option that raises the limit. */
  constructor(limit: number, unit: string, option?: string) {
    this.#limit = limit;
    this.#unit = unit;
    this.#option = option;
    this.#remaining = limit;
  }

  /** Deducts `amount`. Throws a {@link LimitError} once the budget is exhausted, and on every later call. */
  spend(amount: number): void {
    this.#remaining -= amount;
    if (this.#remaining < 0 && !this.toleratesExcess()) {
      const fix = this.#option ? `; to raise it, set the schema's "${this.#option}" option` : "";
      throw new LimitError(`the message exceeds the limit of ${this.#limit} ${this.#unit} allowed for its size${fix}`);
    }
  }

  /** Called for each deduction beyond the limit. */
  protected toleratesExcess(): boolean {
    return false;
  }
}

/** How long a validation may continue beyond its steps. */
const graceMs = 1_000;
/** Ends the grace period in Workers, whose clock does not advance during a computation. */
const maxUntimedSteps = 1_000_000;

/** The cost of a step varies widely, so steps alone do not show that a validation is slow. */
class ValidationBudget extends Budget {
  #graceSteps = 0;
  #exceededAt: number | undefined;
  #isExpired = false;

  protected override toleratesExcess(): boolean {
    // Reading the clock costs more than a step.
    if (this.#graceSteps++ % 64 === 0) {
      this.#exceededAt ??= now();
      const elapsedMs = now() - this.#exceededAt;
      this.#isExpired = elapsedMs > graceMs || (elapsedMs === 0 && this.#graceSteps > maxUntimedSteps);
    }
    return !this.#isExpired;
  }
}

/**
 * Creates the budget that limits the number of values decoded from an Avro message. Nulls, records and defaults occupy
 * no bytes, so the message size alone does not limit the number of values. The unit is one number; values that are
 * allocated cost more (see avro/value-cost.ts). `maxDecodedValues` is omitted where that option does not apply.
 */
export function createValueBudget(bytes: number, maxDecodedValues?: number): Budget {
  const limit = Math.min(1_000_000 + 256 * bytes, 32_000_000);
  return maxDecodedValues === undefined
    ? new Budget(limit, "decoded values")
    : new Budget(Math.max(limit, maxDecodedValues), "decoded values", "maxDecodedValues");
}

/**
 * Creates the step budget for validating a JSON payload of the given size. A budget is needed because a recursive union
 * can multiply the number of steps at every nesting level.
 */
export function createValidationBudget(bytes: number): Budget {
  return new ValidationBudget(Math.min(50_000 + 32 * bytes, 5_000_000), "validation steps");
}

/** Creates a small budget for a validation that only produces a warning. Such a validation must not delay delivery. */
export function createWarningBudget(): Budget {
  return new Budget(5_000, "validation steps");
}
