// A function such as `preprocess` may read any member, so a definition does not show which ones the schema behind it
// strips. This module finds them by running the function without them.

import type { StandardSchema } from "../standard-schema.ts";
import { type Container, findDifferences, isContainer, type Path, valueAt } from "../values.ts";
import { inSequence, intersectionStripper, ownMember, type Stripper, strip } from "./strippers.ts";

/** Limits the attempts for one message, since each attempt validates the whole value. */
const maxAttempts = 100;
const noiseRounds = 8;
const maxRemembered = 1_000;
/** Replaces a member to show whether it is read, even if its value equals a default. */
const marker = Symbol();

/**
 * Strips the members that make no difference to the output of `first`, after `next` has stripped that output. A
 * member's name is its path without array indexes, so that all items of an array share one attempt.
 */
export function probingStripper(first: StandardSchema, next: Stripper): Stripper {
  // Spares later messages the attempts for members that the function has used.
  const needed = new Set<string>();
  return (value, check) => {
    const { value: output, violation } = check(first, value);
    if (violation !== undefined) {
      return value;
    }
    const expected = strip(next, output, check);
    const absent = findAbsent(value, expected);
    if ([...absent.keys()].every((name) => needed.has(name))) {
      return value;
    }
    const differencesFor = (input: unknown): string[] | undefined => {
      const result = check(first, input);
      if (result.violation !== undefined) {
        return undefined;
      }
      // Stripping again at each level of a recursive value takes exponential time.
      const isStrippedMarker = (path: Path): boolean =>
        valueAt(result.value, path) === marker &&
        valueAt(expected, path) === undefined &&
        valueAt(output, path) !== undefined;
      return findDifferences(expected, result.value).every(isStrippedMarker)
        ? []
        : findDifferences(expected, strip(next, result.value, check)).map(String);
    };
    const noise = new Set<string>();
    let roundsLeft = noiseRounds;
    const isUnused = (names: ReadonlySet<string>): boolean =>
      [undefined, marker].every((replacement) => {
        let differences = differencesFor(replace(value, expected, names, replacement));
        // The function may add a random value or the time, which differs for the same input too.
        // Attempts share the rounds, but each gets one, because the time may have changed since the last.
        for (let round = 0; differences?.length && (round === 0 || roundsLeft-- > 0); round++) {
          for (const path of differencesFor(value) ?? []) {
            noise.add(path);
          }
          differences = differences.filter((path) => !noise.has(path));
        }
        return differences?.length === 0;
      });
    // A member may end up where a comparison cannot see it. Then only those that `next` itself strips are tried.
    const passedOn = findAbsent(output, expected);
    const isComparable = isTransparent(expected);
    const candidates = [...absent.keys()].filter((name) => !needed.has(name) && (isComparable || passedOn.has(name)));
    let unused = new Set(candidates);
    if (unused.size > 0 && !isUnused(unused)) {
      unused = new Set();
      candidates.sort((a, b) => Number(passedOn.has(b)) - Number(passedOn.has(a)));
      const attempts = planAttempts(candidates, (name) => `${passedOn.has(name)} ${absent.get(name)}`);
      for (const names of attempts) {
        const extended = new Set([...unused, ...names]);
        if (isUnused(extended)) {
          unused = extended;
        } else if (names.length === 1 && needed.size < maxRemembered) {
          needed.add(names[0] as string);
        }
      }
    }
    return unused.size > 0 ? (replace(value, expected, unused, undefined) as Container) : value;
  };
}

/** Tries names one by one, unless a group has too many, as the keys of a dictionary do. Those share one attempt. */
function planAttempts(names: readonly string[], groupOf: (name: string) => string): string[][] {
  const groups = new Map<string, string[]>();
  for (const name of names) {
    const group = groups.get(groupOf(name)) ?? [];
    group.push(name);
    groups.set(groupOf(name), group);
  }
  return [...groups.values()]
    .flatMap((group) => (group.length > maxAttempts ? [group] : group.map((name) => [name])))
    .slice(0, maxAttempts);
}

/** Strips for each step of a pipe. `startOf` returns a schema for the steps before an index. */
export function pipeStripper(steps: readonly Stripper[], startOf: (end: number) => StandardSchema): Stripper {
  return steps.map((step, i) => (step && i > 0 ? probingStripper(startOf(i), step) : step)).reduce(inSequence);
}

/**
 * For a `schema` that passes the values that `inner` rejects to a function. Keeps the members that this function uses,
 * in addition to those that `stripper` keeps.
 */
export function fallbackStripper(schema: StandardSchema, inner: StandardSchema, stripper: Stripper): Stripper {
  const probe = probingStripper(schema, undefined);
  return (value, check) => {
    const kept = strip(stripper, value, check);
    return kept === value || check(inner, value).violation === undefined
      ? kept
      : strip(intersectionStripper([() => kept, probe]), value, check);
  };
}

/** For a `schema` with a predicate that sees its input. Also keeps the members that the predicate requires. */
export function filteredStripper(schema: StandardSchema, stripper: Stripper): Stripper {
  const probe = probingStripper(schema, undefined);
  return (value, check) => {
    const kept = strip(stripper, value, check);
    return kept === value || check(schema, kept).violation === undefined
      ? kept
      : strip(intersectionStripper([() => kept, probe]), value, check);
  };
}

function nameOf(parent: Container, parentName: string, key: string): string {
  return Array.isArray(parent) ? parentName : parentName + JSON.stringify(key);
}

/** Returns the names and depths of the members that `input` has and `output` lacks. */
function findAbsent(
  input: unknown,
  output: unknown,
  parentName = "",
  depth = 0,
  found: Map<string, number> = new Map(),
): Map<string, number> {
  if (input !== output && isContainer(input)) {
    for (const key of Object.keys(input)) {
      const name = nameOf(input, parentName, key);
      const counterpart = ownMember(output, key);
      if (counterpart === undefined && !Array.isArray(input)) {
        found.set(name, depth);
      }
      findAbsent(input[key], counterpart, name, depth + 1, found);
    }
  }
  return found;
}

/** Copies `input`, and replaces the named members that `output` lacks. `undefined` removes them. */
function replace(
  input: unknown,
  output: unknown,
  names: ReadonlySet<string>,
  replacement: unknown,
  parentName = "",
): unknown {
  if (!isContainer(input)) {
    return input;
  }
  if (Array.isArray(input)) {
    return input.map((item, i) => replace(item, ownMember(output, String(i)), names, replacement, parentName));
  }
  const members = Object.entries(input).map(([key, member]) => {
    const name = nameOf(input, parentName, key);
    const counterpart = ownMember(output, key);
    const isReplaced = counterpart === undefined && names.has(name);
    return [key, isReplaced ? replacement : replace(member, counterpart, names, replacement, name)];
  });
  return Object.fromEntries(members.filter(([, member]) => member !== undefined));
}

/** Whether a comparison sees all of a value, unlike that of a `Map`, a closure or private fields without `toJSON`. */
function isTransparent(value: unknown, seen: Set<unknown> = new Set()): boolean {
  if (!isContainer(value)) {
    return Object(value) !== value || "toJSON" in Object(value);
  }
  return seen.has(value) || (seen.add(value) && Object.values(value).every((member) => isTransparent(member, seen)));
}
