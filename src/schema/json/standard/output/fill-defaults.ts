import { classOf } from "../../../../lib/cross-realm.ts";
import { isObject, stringifyWithBigints } from "../../../../lib/json.ts";
import { hasCurrentTime, isGenerated } from "../defaults.ts";
import { findDifferences, isContainer, isJsonPrimitive, type Path, valueAt } from "../values.ts";
import { type Edit, groupByName, keyOf } from "./edits.ts";
import type { Publication } from "./publication.ts";

/** `shownAt` is its path in the output. */
interface Default extends Edit {
  readonly shownAt: Path;
}

/** Each one costs a validation. */
const maxOtherNames = 16;

/**
 * Publishes the values that are generated for a missing member or `null`, so that every consumer and delivery has the
 * same ones. Constant defaults are left to consumers, because a topic may enforce an older definition that does not
 * allow the member.
 */
export function fillDefaults(publication: Publication): void {
  const { source, trials } = publication;
  const tryToFill = (defaults: readonly Default[]) =>
    trials.keep(
      trials.try(
        defaults,
        defaults.map(({ shownAt }) => shownAt),
      ),
    );
  const defaults = findDefaults(publication);
  if (defaults.length === 0 || tryToFill(defaults)) {
    return;
  }
  // A member that a transform adds does not read back, and nor does a default that a transform changes or renames.
  const groups = groupByName(source, defaults, ({ path }) => path);
  for (const group of groups) {
    if (!(groups.length > 1 && tryToFill(group)) && isRandom(publication, group[0])) {
      underOtherNames(publication, group).some(tryToFill);
    }
  }
}

/** Only a random value proves which member it comes from. Any other one, such as the time, reads back anyway. */
function isRandom({ trials }: Publication, { value, shownAt }: Default): boolean {
  return !hasCurrentTime(value) && isGenerated(value, valueAt(trials.repeat(), shownAt));
}

/** Returns the defaults under the name of each member that is `null`, or missing without a constant default. */
function underOtherNames(
  { declarations, trials }: Publication,
  defaults: readonly [Default, ...Default[]],
): Default[][] {
  const names = [...declarations.optional].flatMap(([name, constants]) => (constants.length === 0 ? name : []));
  return [...new Set([...nullSiblingsOf(trials.value, defaults[0].path), ...names])]
    .map((name) => defaults.map((edit) => ({ ...edit, path: [...edit.path.slice(0, -1), name] })))
    .filter((renamed) => renamed.every(({ path }) => isAbsent(valueAt(trials.value, path))))
    .slice(0, maxOtherNames);
}

function isAbsent(value: unknown): boolean {
  return value === undefined || value === null;
}

function nullSiblingsOf(root: unknown, path: Path): string[] {
  const parent = valueAt(root, path.slice(0, -1));
  return isObject(parent) ? Object.keys(parent).filter((key) => parent[key] === null) : [];
}

function findDefaults({ source, isStripped, declarations, changes, census, trials }: Publication): Default[] {
  const { optional } = declarations;
  const isRenaming = !isStripped || changes.removed.length > 0;
  const overwritten = new Map<string, boolean>();
  const nullNames = new Map(
    changes.removed.filter((path) => valueAt(source, path) === null).map((path) => [fold(keyOf(path)), keyOf(path)]),
  );
  let secondOutput: unknown;

  function looksGenerated({ path, value }: Edit): boolean {
    const constants = optional.get(keyOf(path));
    if (constants?.includes(stringifyWithBigints(value) as string)) {
      return false;
    }
    // Two evaluations do not show a time that is far from now, or a slow counter.
    const mayBeConstant = valueAt(source, path) === null && classOf(value) !== "Date";
    if (constants && !isRenaming && !isContainer(value) && !mayBeConstant) {
      return true;
    }
    if (census.isFromInput(value)) {
      return false;
    }
    return isGenerated(value, secondValueAt(path));
  }

  function secondValueAt(path: Path): unknown {
    secondOutput ??= trials.repeat();
    return valueAt(secondOutput, path);
  }

  /** Whether a `catch` that the client cannot see has generated the value. A converted time is not generated. */
  function isRandomFallback({ path, value }: Edit): boolean {
    return !isStripped && findDifferences(value, secondValueAt(path)).length > 0;
  }

  /** Whether a transform sets the member to the current time even if the input has it, which a default does not. */
  function isOverwritten({ path, value }: Edit): boolean {
    const key = keyOf(path);
    if (!overwritten.has(key)) {
      const isNowIn = (output: unknown) => hasCurrentTime(valueAt(output, path));
      overwritten.set(
        key,
        (!optional.has(key) || isRenaming) &&
          isNowIn(trials.probe([path]).value) &&
          // A `catch` replaces the probe too, but keeps a valid time.
          isNowIn(trials.outputWith({ path, value: earlierThan(value) })),
      );
    }
    return overwritten.get(key) === true;
  }

  /** Finds the missing member from which a change of case has made this one, as `created_at` for `createdAt`. */
  function findFormerPath({ path }: Edit): Path | undefined {
    const folded = fold(keyOf(path));
    const name =
      [...optional.keys()].find((name) => name !== keyOf(path) && fold(name) === folded) ?? nullNames.get(folded);
    const former = name === undefined ? undefined : [...path.slice(0, -1), name];
    return former && isAbsent(valueAt(source, former)) ? former : undefined;
  }

  const replacesNull = ({ path }: Edit) => valueAt(source, path) === null;
  const defaults = [...changes.added, ...changes.retyped.filter(replacesNull)]
    .filter(isData)
    .filter(looksGenerated)
    .flatMap((edit): Default[] => {
      const path = findFormerPath(edit) ?? (isOverwritten(edit) ? undefined : edit.path);
      return path ? [{ path, value: edit.value, shownAt: edit.path }] : [];
    });
  const fallbacks = changes.retyped.filter((edit) => !replacesNull(edit) && isRandomFallback(edit) && isData(edit));
  return [...defaults, ...fallbacks.map((edit) => ({ ...edit, shownAt: edit.path }))];
}

/** Returns the JSON form of a time that is days or years before this one. */
function earlierThan(time: unknown): unknown {
  return JSON.parse(stringifyWithBigints(time) as string, (_, part: unknown) => {
    if (!hasCurrentTime(part) || typeof part === "object") {
      return part;
    }
    // Going back four years keeps February 29 valid.
    return typeof part === "number"
      ? part - 200_000_000
      : String(part).replace(/^\d{4}/, (year) => `${Number(year) - 4}`);
  });
}

function fold(name: string): string {
  return name.replaceAll(/[-_]/g, "").toLowerCase();
}

/** A transform may also add a function, or a value that is cyclic. */
function isData({ value }: Edit): boolean {
  try {
    return isJsonPrimitive(value) || stringifyWithBigints(value) !== undefined;
  } catch {
    return false;
  }
}
