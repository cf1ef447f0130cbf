import { stringifyWithBigints } from "../../../../lib/json.ts";
import { hasCurrentTime, isGenerated } from "../defaults.ts";
import { isContainer, isJsonPrimitive, type Path, valueAt } from "../values.ts";
import { type Edit, groupByName, keyOf } from "./edits.ts";
import type { Publication } from "./publication.ts";

/** `shownAt` is its path in the output. */
interface Default extends Edit {
  readonly shownAt: Path;
}

/** Each one costs a validation. */
const maxOtherNames = 16;

/**
 * Publishes the generated defaults, so that every consumer and delivery has the same values. Constant ones are left to
 * consumers, because a topic may enforce an older definition that does not allow the member.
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

/** Returns the defaults under the name of each missing member that has no constant default. */
function underOtherNames({ declarations, trials }: Publication, defaults: readonly Default[]): Default[][] {
  const names = [...declarations.optional].flatMap(([name, constants]) => (constants.length === 0 ? name : []));
  return names
    .map((name) => defaults.map((edit) => ({ ...edit, path: [...edit.path.slice(0, -1), name] })))
    .filter((renamed) => renamed.every(({ path }) => valueAt(trials.value, path) === undefined))
    .slice(0, maxOtherNames);
}

function findDefaults({ source, isStripped, declarations, changes, census, trials }: Publication): Default[] {
  const { optional } = declarations;
  const isRenaming = !isStripped || changes.removed.length > 0;
  const overwritten = new Map<string, boolean>();
  let secondOutput: unknown;

  function looksGenerated({ path, value }: Edit): boolean {
    const constants = optional.get(keyOf(path));
    if (constants?.includes(stringifyWithBigints(value) as string)) {
      return false;
    }
    // Two evaluations do not show a time that is far from now, or a slow counter.
    if (constants && !isRenaming && !isContainer(value)) {
      return true;
    }
    if (census.isFromInput(value)) {
      return false;
    }
    secondOutput ??= trials.repeat();
    return isGenerated(value, valueAt(secondOutput, path));
  }

  /** Whether a transform sets the member to the current time even if the input has it, which a default does not. */
  function isOverwritten({ path }: Edit): boolean {
    const key = keyOf(path);
    if (!overwritten.has(key)) {
      overwritten.set(
        key,
        (!optional.has(key) || isRenaming) && hasCurrentTime(valueAt(trials.probe([path]).value, path)),
      );
    }
    return overwritten.get(key) === true;
  }

  /** Finds the missing member from which a change of case has made this one, as `created_at` for `createdAt`. */
  function findFormerPath({ path }: Edit): Path | undefined {
    const name = [...optional.keys()].find((name) => name !== keyOf(path) && fold(name) === fold(keyOf(path)));
    const former = name === undefined ? undefined : [...path.slice(0, -1), name];
    return former && valueAt(source, former) === undefined ? former : undefined;
  }

  return changes.added
    .filter(isData)
    .filter(looksGenerated)
    .flatMap((edit): Default[] => {
      const path = findFormerPath(edit) ?? (isOverwritten(edit) ? undefined : edit.path);
      return path ? [{ path, value: edit.value, shownAt: edit.path }] : [];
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
