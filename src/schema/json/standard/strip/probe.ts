// A function such as `preprocess` may read any member, so a definition does not show which ones the schema behind it
// strips. This module finds them by running the function without them.

import type { StandardSchema } from "../standard-schema.ts";
import { type Container, findDifferences, isContainer } from "../values.ts";
import { inSequence, intersectionStripper, ownMember, type Stripper, strip } from "./strippers.ts";

/** Limits the members of one message that are tried one by one, since each attempt validates the whole value. */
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
    if ([...absent].every((name) => needed.has(name))) {
      return value;
    }
    const differencesFor = (input: unknown): string[] | undefined => {
      const result = check(first, input);
      return result.violation === undefined
        ? findDifferences(expected, strip(next, result.value, check)).map(String)
        : undefined;
    };
    const isUnused = (names: ReadonlySet<string>): boolean =>
      [undefined, marker].every((replacement) => {
        let differences = differencesFor(replace(value, expected, names, replacement));
        // The function may add a random value or the time, which differs for the same input too.
        for (let round = 0; round < noiseRounds && differences?.length; round++) {
          const noise = new Set(differencesFor(value));
          differences = differences.filter((path) => !noise.has(path));
        }
        return differences?.length === 0;
      });
    // A member may end up where a comparison cannot see it. Then only those that `next` itself strips are tried.
    const passedOn = findAbsent(output, expected);
    const isComparable = isTransparent(expected);
    const candidates = [...absent].filter((name) => !needed.has(name) && (isComparable || passedOn.has(name)));
    let unused = new Set(candidates);
    if (unused.size > 0 && !isUnused(unused)) {
      unused = new Set();
      candidates.sort((a, b) => Number(passedOn.has(b)) - Number(passedOn.has(a)));
      for (const name of candidates.slice(0, maxAttempts)) {
        if (isUnused(new Set([...unused, name]))) {
          unused.add(name);
        } else if (needed.size < maxRemembered) {
          needed.add(name);
        }
      }
    }
    return unused.size > 0 ? (replace(value, expected, unused, undefined) as Container) : value;
  };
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

function nameOf(parent: Container, parentName: string, key: string): string {
  return Array.isArray(parent) ? parentName : parentName + JSON.stringify(key);
}

/** Returns the names of the members that `input` has and `output` lacks. */
function findAbsent(input: unknown, output: unknown, parentName = "", found: Set<string> = new Set()): Set<string> {
  if (input !== output && isContainer(input)) {
    for (const key of Object.keys(input)) {
      const name = nameOf(input, parentName, key);
      const counterpart = ownMember(output, key);
      if (counterpart === undefined && !Array.isArray(input)) {
        found.add(name);
      }
      findAbsent(input[key], counterpart, name, found);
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
