import { classOf } from "../../../../lib/cross-realm.ts";
import { isContainer, type Path, valueAt } from "../values.ts";

/**
 * Counts the scalars and keys of a schema's input and output. That shows, without running the schema again, which values
 * it has merely moved.
 */
export class Census {
  readonly #count: () => Counts;
  #counts: Counts | undefined;

  /** @param converted The paths of the input's objects that have become something else. */
  constructor(input: unknown, output: unknown, converted: readonly Path[]) {
    // Counting costs as much as a validation, and a constant default does not need it.
    this.#count = () => countTokens(input, output, converted);
  }

  /** Whether a comparison sees all of the output, unlike that of a closure or of a class, which may have private fields. */
  get isOutputVisible(): boolean {
    return this.#counted().isOutputVisible;
  }

  /** Whether the output has each of these scalars of the input, as often as the input has. */
  isPassedOn(value: unknown): boolean {
    const scalars = scalarsOf(value);
    return scalars.length > 0 && scalars.every((scalar) => this.#of(scalar) <= 0);
  }

  /** Whether the input has each of these scalars of the output, as often as the output has. */
  isFromInput(value: unknown): boolean {
    const scalars = scalarsOf(value);
    return scalars.length > 0 && scalars.every((scalar) => this.#of(scalar) >= 0);
  }

  #of(token: unknown): number {
    return this.#counted().surplus.get(token) ?? 0;
  }

  #counted(): Counts {
    this.#counts ??= this.#count();
    return this.#counts;
  }
}

interface Counts {
  /** How much more often each scalar or key occurs in the input. */
  readonly surplus: ReadonlyMap<unknown, number>;
  readonly isOutputVisible: boolean;
}

function countTokens(input: unknown, output: unknown, converted: readonly Path[]): Counts {
  const surplus = new Map<unknown, number>();
  // A `toJSON` method may hide the members too.
  let isOutputVisible = !converted.some((path) => isOpaqueInstance(valueAt(output, path)));
  const count = (step: number) => (token: unknown) => surplus.set(token, (surplus.get(token) ?? 0) + step);
  forEachToken(input, count(1), count(1));
  forEachToken(output, count(-1), count(-1), () => (isOutputVisible = false));
  return { surplus, isOutputVisible };
}

export function scalarsOf(value: unknown): unknown[] {
  const scalars: unknown[] = [];
  forEachToken(value, (scalar) => scalars.push(scalar));
  return scalars;
}

type Listener = (token: unknown) => unknown;

/** Keys are reported only for a dictionary, whose keys are data. */
function forEachToken(root: unknown, onScalar: Listener, onKey?: Listener, onInstance?: Listener): void {
  // A transform may return a cyclic value.
  const ancestors = new Set<unknown>();

  function visit(value: unknown): void {
    if (isScalar(value)) {
      onScalar(typeof value === "bigint" ? String(value) : value);
    } else if (typeof Object(value).toJSON === "function") {
      const json: unknown = Object(value).toJSON();
      visit(json === value ? undefined : json);
    } else if (!ancestors.has(value)) {
      ancestors.add(value);
      membersOf(value as object).forEach(visit);
      ancestors.delete(value);
    }
  }

  function membersOf(value: object): unknown[] {
    if (value instanceof Map || value instanceof Set) {
      return [...value];
    }
    if (isOpaqueInstance(value)) {
      onInstance?.(value);
    } else if (onKey && isContainer(value) && isDictionary(value)) {
      Object.keys(value).forEach((key) => void onKey(key));
    }
    return Object.values(value).filter((member) => member !== undefined);
  }

  visit(root);
}

function isScalar(value: unknown): boolean {
  return value === null || (typeof value !== "object" && typeof value !== "function");
}

function isOpaqueInstance(value: unknown): boolean {
  return !isScalar(value) && !isContainer(value) && !/^(Date|Map|Set|RegExp|URL|\w+Array)$/.test(classOf(value));
}

const maxFields = 32;

/** Whether an object has so many members that their keys are probably data. */
export function isDictionary(value: object): boolean {
  return !Array.isArray(value) && Object.keys(value).length > maxFields;
}
