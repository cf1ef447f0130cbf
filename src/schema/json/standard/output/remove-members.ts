import { type Container, isContainer, type Path, valueAt } from "../values.ts";
import { isDictionary } from "./census.ts";
import { type Edit, keyOf, nameOf } from "./edits.ts";
import { isPublic, type Publication } from "./publication.ts";
import type { Trial } from "./trials.ts";

const problems = {
  required:
    "a transform removes this member, but consumers would need it; make it optional, or leave it out with omit()",
  unclear: "the schema's output does not show whether it strips this member; declare its type, or do not pass it",
};

/** Each trial validates the whole message. Members that a schema declares may stay if there are too many to try. */
const maxTrials = { declared: 16, unknown: 128 };

/** The members that share a name, such as those of an array's items. They are tried together. */
type Group = readonly Path[];

/** Removes the members that the output lacks, and that make no difference to it. */
export function removeMembers(publication: Publication): void {
  const { source, isStripped, declarations, changes, census, trials, refuse } = publication;
  if (isStripped && !census.isOutputVisible) {
    return;
  }
  let trialsLeft = maxTrials[isStripped ? "declared" : "unknown"];
  let isRenaming: boolean | undefined;
  const mayRename = () => (isRenaming ??= changes.converted.length > 0 || hasNewMember(publication));
  const tryWithout = (paths: readonly Path[]) => trials.try(paths.map((path) => ({ path })));

  /** Halves the groups that cannot all be removed. A group that is needed may still contain members that are not. */
  function remove(groups: readonly Group[]): void {
    const paths = groups.flat();
    if (paths.length === 0) {
      return;
    }
    if (trialsLeft-- <= 0) {
      if (isStripped) {
        return;
      }
      throw refuse(paths[0] as Path, problems.unclear);
    }
    const trial = tryWithout(paths);
    if (trial.failures.length === 0) {
      accept(trial, groups);
    } else if (groups.length > 1) {
      const half = groups.length >> 1;
      remove(groups.slice(0, half));
      remove(groups.slice(half));
    } else if (paths.length > 1 && paths.length <= maxTrials.declared && !isStripped) {
      // The items of an array may match different branches of a union.
      remove(paths.map((path) => [path]));
    } else {
      search(paths.flatMap(membersAt));
    }
  }

  function accept(trial: Trial, groups: readonly Group[]): void {
    if (census.isOutputVisible) {
      trials.keep(trial);
      return;
    }
    // An instance may hold the members in private fields. That is expected only of those that the schema validates.
    const unclear = groups.map(([first]) => first as Path).find((path) => trials.probe(path).violation === undefined);
    if (unclear) {
      throw refuse(unclear, problems.unclear);
    }
    search(groups.flat().flatMap(membersAt));
  }

  function search(members: readonly Path[]): void {
    const suspects: Path[] = [];
    for (let pending = members; pending.length > 0; ) {
      const unshown = pending.filter((path) => !isShown(path));
      suspects.push(...unshown.filter(mayBeRemovable));
      pending = unshown.filter((path) => !mayBeRemovable(path)).flatMap(membersAt);
    }
    remove(groupByName(suspects));
  }

  function isShown(path: Path): boolean {
    const value = valueAt(source, path);
    // A blank value that becomes `undefined` has only changed its type.
    const isBlank = isStripped && (value === null || value === "");
    return isBlank || (census.isPassedOn(value) && mayRename()) || (isEntry(path) && census.isPassedOn(keyOf(path)));
  }

  const isDictionaryAt = new Map<unknown, boolean>();

  function isEntry(path: Path): boolean {
    const parent = valueAt(source, path.slice(0, -1)) as Container;
    return isDictionaryAt.get(parent) ?? isDictionaryAt.set(parent, isDictionary(parent)).get(parent) === true;
  }

  function mayBeRemovable(path: Path): boolean {
    const key = keyOf(path);
    const isRequired = isStripped && declarations.required.has(key) && !declarations.optional.has(key);
    return !isRequired && !Array.isArray(valueAt(source, path.slice(0, -1)));
  }

  function membersAt(path: Path): Path[] {
    const value = valueAt(trials.value, path);
    const keys = isContainer(value) ? Object.keys(value).filter((key) => value[key] !== undefined) : [];
    return keys.map((key) => [...path, key]);
  }

  function groupByName(paths: readonly Path[]): Group[] {
    const groups = new Map<string, Path[]>();
    for (const path of paths) {
      const name = nameOf(source, path);
      groups
        .set(name, groups.get(name) ?? [])
        .get(name)
        ?.push(path);
    }
    return [...groups.values()];
  }

  search([...changes.removed, ...changes.converted.flatMap(membersAt)]);

  function mayBeSecret(path: Path): boolean {
    const value = valueAt(trials.value, path);
    return !(value === undefined || census.isPassedOn(value) || isPublic(publication, value));
  }

  const kept = census.isOutputVisible ? changes.removed.filter(mayBeSecret) : [];
  // A member whose absence only changes the output has been used, rather than removed.
  if (kept.length === 0 || mayRename() || tryWithout(kept).candidate.violation === undefined) {
    return;
  }
  // The schema may need the member only to derive another one, which can be sent instead.
  if (!trials.keep(trials.tryOutput([]))) {
    const required = kept.find((path) => tryWithout([path]).candidate.violation !== undefined);
    throw refuse(required ?? (kept[0] as Path), problems.required);
  }
}

/** Whether the output has a member that may be another under a new name, rather than a default. */
function hasNewMember({ source, changes, census, trials }: Publication): boolean {
  const byName = new Map(changes.added.map((edit) => [nameOf(source, edit.path), edit]));
  // A strict object also rejects the probe, but then the real value too.
  const isInput = (edit: Edit) => trials.probe(edit.path).violation !== undefined && trials.accepts(edit);
  return changes.added.some(({ value }) => census.isFromInput(value)) || ![...byName.values()].every(isInput);
}
