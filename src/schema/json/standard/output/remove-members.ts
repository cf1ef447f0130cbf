import { isContainer, type Path, valueAt } from "../values.ts";
import { isDictionary } from "./census.ts";
import { groupByName, keyOf } from "./edits.ts";
import type { Publication } from "./publication.ts";
import type { Trial } from "./trials.ts";

const unclear = "the schema's output does not show whether it strips this member; declare its type, or do not pass it";

/** Each trial validates the whole message. Members that a schema declares may stay if there are too many to try. */
const maxTrials = { declared: 16, unknown: 128 };

/** The members that share a name, such as those of an array's items. They are tried together. */
type Group = readonly [Path, ...Path[]];

/** Removes the members that the output lacks, and that make no difference to it. */
export function removeMembers(publication: Publication, mayRename: () => boolean): void {
  const { source, isStripped, declarations, changes, census, trials, rejection } = publication;
  const dictionaries = new Map<unknown, boolean>();
  let trialsLeft = maxTrials[isStripped ? "declared" : "unknown"];

  /** Descends into the members that must stay, because they may contain others that need not. */
  function search(members: readonly Path[]): void {
    const suspects: Path[] = [];
    const shown: Path[] = [];
    for (let pending = members; pending.length > 0;) {
      pending = pending.flatMap((path) => {
        const isShown = isValueShown(path);
        if (isKeyShown(path) || (isShown && isStripped)) {
          return [];
        }
        if (!mayBeRemovable(path) || (isShown && membersAt(path).some(mayHoldMembers))) {
          return membersAt(path);
        }
        (isShown ? shown : suspects).push(path);
        return [];
      });
    }
    remove(groupByName(source, suspects, (path) => path));
    removeCoincidences(groupByName(source, shown, (path) => path));
  }

  /** Halves the groups that cannot all be removed. */
  function remove(groups: readonly Group[]): void {
    const paths = groups.flat();
    if (!paths[0] || (trialsLeft <= 0 && isStripped)) {
      return;
    }
    if (trialsLeft-- <= 0) {
      throw rejection(paths[0], unclear);
    }
    const trial = trials.try(paths.map((path) => ({ path })));
    if (trial.failures.length === 0) {
      accept(trial, groups);
    } else if (groups.length > 1 && !(groups.length > maxTrials.declared && areSeen(groups))) {
      halve(groups).forEach(remove);
    } else if (!isStripped && groups.length === 1 && paths.length > 1 && paths.length <= maxTrials.declared) {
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
    const unseen = groups.find((group) => !areSeen([group]));
    if (unseen) {
      throw rejection(unseen[0], unclear);
    }
    search(groups.flat().flatMap(membersAt));
  }

  /** A stripped member may happen to have the same value as another one in the output. */
  function removeCoincidences(groups: readonly Group[]): void {
    if (groups.length === 0 || areSeen(groups)) {
      return;
    }
    if (groups.length === 1) {
      remove(groups);
    } else if (trialsLeft-- > maxTrials.declared) {
      halve(groups).forEach(removeCoincidences);
    }
  }

  function areSeen(groups: readonly Group[]): boolean {
    return trials.countSeen(groups.map(([first]) => first)) >= groups.length;
  }

  function isValueShown(path: Path): boolean {
    const value = valueAt(source, path);
    // A blank value that becomes `undefined` has only changed its type.
    return (isStripped && (value === null || value === "")) || (census.isPassedOn(value) && mayRename());
  }

  /** Whether the member belongs to a dictionary of which the output has every key. */
  function isKeyShown(path: Path): boolean {
    const parent = valueAt(source, path.slice(0, -1)) as object;
    if (!dictionaries.has(parent)) {
      dictionaries.set(parent, isDictionary(parent) && census.isPassedOn(Object.keys(parent)));
    }
    return dictionaries.get(parent) === true;
  }

  function mayBeRemovable(path: Path): boolean {
    const key = keyOf(path);
    const isRequired = isStripped && declarations.required.has(key) && !declarations.optional.has(key);
    return !isRequired && !isItem(path);
  }

  function isItem(path: Path): boolean {
    return Array.isArray(valueAt(source, path.slice(0, -1)));
  }

  function mayHoldMembers(path: Path): boolean {
    return !isItem(path) || isContainer(valueAt(source, path));
  }

  function membersAt(path: Path): Path[] {
    const value = valueAt(trials.value, path);
    const keys = isContainer(value) ? Object.keys(value).filter((key) => value[key] !== undefined) : [];
    return keys.map((key) => [...path, key]);
  }

  if (!isStripped || census.isOutputVisible) {
    // A generated value has replaced these.
    const isFilled = (path: Path) => valueAt(source, path) === null && valueAt(trials.value, path) !== null;
    search([...changes.removed.filter((path) => !isFilled(path)), ...changes.converted.flatMap(membersAt)]);
  }
}

function halve(groups: readonly Group[]): Group[][] {
  const half = groups.length >> 1;
  return [groups.slice(0, half), groups.slice(half)];
}
