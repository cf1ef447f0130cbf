import { classOf, isTypeError } from "../../../../lib/cross-realm.ts";
import { issuePaths } from "../issues.ts";
import type { ValidationResult } from "../standard-schema.ts";
import { findDifferences, type Path, valueAt } from "../values.ts";
import { scalarsOf } from "./census.ts";
import { applyEdits, type Edit, overlapping } from "./edits.ts";

/** A message, and the result of validating it as a consumer would. */
export interface Delivered extends ValidationResult {
  readonly text: string;
}

export interface Validator {
  /** Serializes a value, and validates the result. */
  deliver(value: unknown): Delivered;
  /** Validates parsed JSON, which may contain any value. */
  check(input: unknown): ValidationResult;
}

export interface Trial {
  readonly value: unknown;
  readonly candidate: Delivered;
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
  candidate: Delivered;
  /** The schema's output for the value that was passed to `send`. */
  readonly output: unknown;
  readonly #validator: Validator;
  readonly #source: unknown;
  /** The paths at which the output varies for the same input, as with a random ID or the time. */
  readonly #noise = new Set<string>();
  #roundsLeft = confirmationRounds;

  constructor(validator: Validator, source: unknown, original: Delivered) {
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
    const isSettled = overlapping(differences.length > 0 ? fixed : []);
    // A random value keeps its type. If a salted hash is gone, the edit has removed what it was made of.
    const isFixed = (path: Path) =>
      isSettled(path) || classOf(valueAt(candidate.value, path)) !== classOf(valueAt(this.output, path));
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
    return this.#checkWith([edit]).violation === undefined;
  }

  /** Returns the output for the message with this member. */
  outputWith(edit: Edit): unknown {
    return this.#checkWith([edit]).value;
  }

  /** Validates the message with values that only an undeclared or untyped member accepts. */
  probe(paths: readonly Path[]): ValidationResult {
    return this.#checkWith(paths.map((path) => ({ path, value: marker })));
  }

  /** Returns how many of these members the schema validates or passes on, under whatever name. */
  countSeen(paths: readonly Path[]): number {
    const { violation, issues, value } = this.probe(paths);
    if (violation === undefined) {
      return scalarsOf(value).filter((scalar) => scalar === marker).length;
    }
    // A function that throws has seen at least one.
    const reported = issuePaths(issues ?? []);
    const parents = new Set(reported.flatMap((path) => path.map((_, length) => String(path.slice(0, length)))));
    return Math.max(1, new Set(reported.map(String).filter((path) => !parents.has(path))).size);
  }

  /** An output may hold what JSON cannot represent, such as a cycle. */
  #deliverEdited(value: unknown): Delivered {
    try {
      return this.#validator.deliver(value);
    } catch (error) {
      if (!isTypeError(error)) {
        throw error;
      }
      return { text: "", violation: (error as Error).message };
    }
  }

  #checkWith(edits: readonly Edit[]): ValidationResult {
    return this.#validator.check(applyEdits(JSON.parse(this.candidate.text), edits));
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
