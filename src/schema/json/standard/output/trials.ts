import { isTypeError } from "../../../../lib/cross-realm.ts";
import { issuePaths } from "../issues.ts";
import type { ValidationResult } from "../standard-schema.ts";
import { findDifferences, type Path, valueAt } from "../values.ts";
import { applyEdits, type Edit, overlaps } from "./edits.ts";

/** A message, and the result of validating it as a consumer would. */
export interface Candidate extends ValidationResult {
  readonly text: string;
}

export interface Validator {
  /** Serializes a value, and validates the result. */
  deliver(value: unknown): Candidate;
  /** Validates parsed JSON, which may contain any value. */
  check(input: unknown): ValidationResult;
}

export interface Trial {
  readonly value: unknown;
  readonly candidate: Candidate;
  /** Where the candidate is invalid, or gives consumers another output. Empty if it can be published. */
  readonly failures: readonly Path[];
}

/** How often a difference must recur. Otherwise it may come from a default or transform that is random. */
const confirmationRounds = 8;
/** No schema accepts it, unless it accepts everything. */
const marker = Symbol();

/** Edits a message step by step, and keeps only the edits after which consumers receive the same output. */
export class Trials {
  /** The value with the edits that have been kept. */
  value: unknown;
  candidate: Candidate;
  /** The schema's output for the value that was passed to `send`. */
  readonly output: unknown;
  readonly #validator: Validator;
  readonly #source: unknown;
  /** The paths at which the output varies for the same input, as with a random ID or the time. */
  readonly #noise = new Set<string>();
  #roundsLeft = confirmationRounds;

  constructor(validator: Validator, source: unknown, original: Candidate) {
    this.#validator = validator;
    this.#source = source;
    this.value = source;
    this.candidate = original;
    this.output = original.value;
  }

  /** @param fixed The paths at which the output must not vary, because the edits are meant to settle them. */
  try(edits: readonly Edit[], fixed: readonly Path[] = []): Trial {
    const value = applyEdits(this.value, edits);
    const candidate = this.#deliverEdited(value);
    if (candidate.violation !== undefined) {
      const paths = issuePaths(candidate.issues ?? []);
      return { value, candidate, failures: paths.length > 0 ? paths : [[]] };
    }
    const differences = findDifferences(candidate.value, this.output);
    const isFixed = (path: Path) => fixed.some((other) => overlaps(path, other));
    const failures = [
      ...differences.filter(isFixed),
      ...this.#withoutNoise(differences.filter((path) => !isFixed(path))),
    ];
    return { value, candidate, failures };
  }

  /** Tries the whole output as the message. */
  tryOutput(fixed: readonly Path[]): Trial {
    return this.try([{ path: [], value: this.output }], fixed);
  }

  /** Returns whether the trial has passed, and then keeps its edits. */
  keep({ value, candidate, failures }: Trial): boolean {
    if (failures.length === 0) {
      this.value = value;
      this.candidate = candidate;
    }
    return failures.length === 0;
  }

  /** Returns another output for the value that was passed to `send`. */
  repeat(): unknown {
    return this.#validator.deliver(this.#source).value;
  }

  /** Whether a trial fails only because its transform reads the clock, so that it passes at the same instant. */
  passesAtOnce({ value, candidate, failures }: Trial): boolean {
    for (let round = 0; candidate.violation === undefined && round < confirmationRounds; round++) {
      const [edited, unedited] = [this.#validator.deliver(value).value, this.repeat()];
      if (failures.every((path) => findDifferences(valueAt(edited, path), valueAt(unedited, path)).length === 0)) {
        return true;
      }
    }
    return false;
  }

  /** Whether the message is valid with this member, which may be any value. */
  accepts(edit: Edit): boolean {
    return this.#checkWith(edit).violation === undefined;
  }

  /** Validates the message with a member that only an undeclared or untyped name accepts. */
  probe(path: Path): ValidationResult {
    return this.#checkWith({ path, value: marker });
  }

  /** An output may hold what JSON cannot represent, such as a cycle. */
  #deliverEdited(value: unknown): Candidate {
    try {
      return this.#validator.deliver(value);
    } catch (error) {
      if (!isTypeError(error)) {
        throw error;
      }
      return { text: "", violation: (error as Error).message };
    }
  }

  #checkWith(edit: Edit): ValidationResult {
    return this.#validator.check(applyEdits(JSON.parse(this.candidate.text), [edit]));
  }

  /** Trials share the rounds, but each gets one, because the time may have changed since the last. */
  #withoutNoise(differences: readonly Path[]): readonly Path[] {
    const isReal = (path: Path) => !this.#noise.has(String(path));
    let real = differences.filter(isReal);
    for (let round = 0; real.length > 0 && (round === 0 || this.#roundsLeft-- > 0); round++) {
      for (const path of findDifferences(this.repeat(), this.output)) {
        this.#noise.add(String(path));
      }
      real = real.filter(isReal);
    }
    return real;
  }
}
