import { Fallback } from "../strip/fallback.ts";
import { isContainer, type Path, valueAt } from "../values.ts";
import { type Edit, overlapping } from "./edits.ts";
import type { Publication } from "./publication.ts";

const unreadable =
  "catch replaces this value, but consumers would not read its fallback back; pass a valid value, use a fallback that is a valid input, or coerce a date, as z.coerce.date() does";

/** Publishes the fallback of each `catch` in the place of the invalid value, which may be a secret. */
export function replaceInvalid({
  fallbacks,
  trials,
  rejection,
}: Pick<Publication, "fallbacks" | "trials" | "rejection">): void {
  const edits: Edit[] = [];

  function visit(marks: unknown, path: Path, isProperty: boolean): void {
    if (marks instanceof Fallback) {
      if (!marks.replacement) {
        throw rejection(path, unreadable);
      }
      const { value } = marks.replacement;
      if (value !== valueAt(trials.value, path)) {
        edits.push({ path, value: isProperty ? value : (value ?? null) });
      }
    } else if (isContainer(marks)) {
      for (const [key, member] of Object.entries(marks)) {
        if (typeof member === "object") {
          visit(member, [...path, key], !Array.isArray(marks));
        }
      }
    }
  }

  visit(fallbacks, [], false);
  if (!edits[0]) {
    return;
  }
  // A fallback may select another branch of a union.
  const trial = trials.try(edits);
  if (!trials.keep(trial)) {
    throw rejection(edits.map(({ path }) => path).find(overlapping(trial.failures)) ?? edits[0].path, unreadable);
  }
}
