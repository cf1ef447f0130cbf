import { stringifyWithBigints } from "../../../../lib/json.ts";
import { hasCurrentTime } from "../defaults.ts";
import type { StandardSchema } from "../standard-schema.ts";
import { type Container, findDifferences, isSameData } from "../values.ts";
import { type CheckPart, type Stripper, strip } from "./strippers.ts";

/** Marks a value that a `catch` replaces. */
export class Fallback {
  /** What to publish in its place. `undefined` if consumers would not read anything as the fallback. */
  readonly replacement: { readonly value: unknown } | undefined;

  constructor(replacement: Fallback["replacement"]) {
    this.replacement = replacement;
  }
}

export interface Catch {
  readonly schema: StandardSchema;
  /** The schema without its fallback. */
  readonly inner: StandardSchema;
  /** Whether that is an enum or a union of literals. A single literal is not, and may be there to blank a secret. */
  readonly isEnum: boolean;
}

/** For a schema that replaces what `inner` rejects. Unlike other strippers, it also receives scalars. */
export function fallbackStripper(part: Catch, stripper: Stripper): Stripper {
  function stripOrMark(value: Container, check: CheckPart): Container {
    check.hasFallback = true;
    const result = check.marksFallbacks ? check(part.inner, value) : undefined;
    if (result?.violation) {
      return new Fallback(findReplacement(part, value, check)) as never;
    }
    // Consumers get the fallback for a date that is valid only once it has been converted back. The comparison of the
    // outputs would take the current time for a default.
    const isLost = result && !isSameData(result.input, value) && hasCurrentTime(check(part.schema, value).value);
    return isLost ? (new Fallback(undefined) as never) : strip(stripper, value, check);
  }
  return Object.assign(stripOrMark, { takesScalars: true });
}

function findReplacement(
  { schema, inner, isEnum }: Catch,
  invalid: unknown,
  check: CheckPart,
): Fallback["replacement"] {
  // A consumer with a newer schema may know this value.
  if (isEnum && (typeof invalid !== "object" || invalid === null)) {
    return { value: invalid };
  }
  const fallback = check(schema, invalid).value;

  function readsBack({ value }: { value: unknown }): boolean {
    const { violation, value: output } = check(schema, value);
    // Two readings of the clock are often equal, so a time must not come from the `catch` again.
    return (
      violation === undefined &&
      findDifferences(output, fallback).length === 0 &&
      (!hasCurrentTime(fallback) || isValidAsJson(value))
    );
  }

  /** A `catch` hides the issue by which a string is converted back to a date. */
  function isValidAsJson(value: unknown): boolean {
    const { violation, input } = check(inner, value);
    return violation === undefined && isSameData(input, value);
  }

  const text = stringifyWithBigints(fallback);
  // If the schema would transform its own fallback, another invalid value leads consumers to it.
  return [{ value: text && JSON.parse(text) }, { value: null }, { value: {} }].find(readsBack);
}
