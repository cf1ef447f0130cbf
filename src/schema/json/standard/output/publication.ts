import type { Location } from "../as-passed.ts";
import type { Path } from "../values.ts";
import { type Census, scalarsOf } from "./census.ts";
import type { Changes } from "./changes.ts";
import type { Declarations } from "./declarations.ts";
import type { Trials } from "./trials.ts";

/** The state of the choice for one message. */
export interface Publication {
  /** The value that was passed to `send`. */
  readonly sent: unknown;
  /** Its data, without the members that the schema's definition strips, and with the fallback of each `catch`. */
  readonly source: unknown;
  /** Whether that definition shows all that is stripped. A function such as `preprocess` hides it. */
  readonly isStripped: boolean;
  /** A copy of the passed value in which a `Fallback` marks each value that a `catch` replaces, if there is a `catch`. */
  readonly fallbacks: unknown;
  readonly declarations: Declarations;
  readonly changes: Changes;
  readonly census: Census;
  readonly trials: Trials;
  /** Whether `asPassed` lists the member. */
  isListed(location: Location): boolean;
  rejection(path: Path, problem: string): Error;
}

/** Whether a value has only scalars that are blank, or among the few that the schema itself lists. */
export function isPublic({ declarations }: Publication, value: unknown): boolean {
  return scalarsOf(value).every(
    (scalar) => scalar === null || scalar === "" || typeof scalar === "boolean" || declarations.literals.has(scalar),
  );
}
