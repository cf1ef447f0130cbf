import { locate } from "../as-passed.ts";
import { type Path, valueAt } from "../values.ts";
import { type Edit, groupByName } from "./edits.ts";
import { isPublic, type Publication } from "./publication.ts";

const required =
  "a transform removes this member, but consumers would need it; make it optional, or leave it out with omit()";

/** Whether the output has a member that may be another one under a new name or type, rather than a default. */
export function mayRename({ source, changes, census, trials }: Publication): boolean {
  if (changes.converted.length > 0 || changes.added.some(({ value }) => census.isFromInput(value))) {
    return true;
  }
  // A strict object also rejects the probe, but then the real value too.
  const isInput = (edit: Edit) => trials.probe([edit.path]).violation !== undefined && trials.accepts(edit);
  return !groupByName(source, changes.added, ({ path }) => path).every(([first]) => isInput(first));
}

/** Rejects a message that still has a member which the schema requires, only to remove it. */
export function checkRemainingMembers(publication: Publication, mayRename: () => boolean): void {
  const { changes, census, trials, isListed, rejection } = publication;
  const isInvalidWithout = (paths: readonly Path[]) =>
    trials.try(paths.map((path) => ({ path }))).candidate.violation !== undefined;

  function mayBeSecret(path: Path): boolean {
    const value = valueAt(trials.value, path);
    return !(value === undefined || census.isPassedOn(value) || isPublic(publication, value));
  }

  /** Whether another value reaches the output, as when a transform turns only 0 or "N/A" into `undefined`. */
  function isPlaceholder(path: Path): boolean {
    const value = valueAt(trials.value, path);
    const other = typeof value === "number" ? value + 1 : `${value}1`;
    return (
      typeof value !== "object" && valueAt(trials.try([{ path, value: other }]).candidate.value, path) !== undefined
    );
  }

  const remaining = census.isOutputVisible
    ? changes.removed.filter(mayBeSecret).filter((path) => !isListed(locate(trials.value, path)))
    : [];
  // A member whose absence only changes the output has been used, rather than removed.
  if (remaining.length === 0 || mayRename() || !isInvalidWithout(remaining)) {
    return;
  }
  const samples = groupByName(trials.value, remaining, (path) => path).map(([first]) => first);
  const culprit = samples.find((path) => !isPlaceholder(path) && isInvalidWithout([path]));
  // The schema may need the member only to derive another one, which can be sent instead.
  if (culprit && !trials.keep(trials.tryOutput([]))) {
    throw rejection(culprit, required);
  }
}
