// The `asPassed` option. An entry is a path of names joined by dots, and covers all that the member contains. `*` stands
// for any key or index, and indexes may be omitted.

import { checkNonEmptyString, kindOf } from "../../../lib/check.ts";
import { optionError } from "../../../lib/error-details.ts";
import { isObject } from "../../../lib/json.ts";
import { resolvePointer } from "../../../lib/json-pointer.ts";
import { type Path, valueAt } from "./values.ts";

/** A path in which array indexes are numbers. */
export type Location = readonly (string | number)[];

/** The entry for the whole message, which errors call the same. */
const root = "#";
const syntax = `write a path such as "tags", "items.tags" or "byId.*.tags", or "${root}" for the whole message`;

const isIndex = (name: string | undefined) => /^(\*|\d+)$/.test(name ?? "");

/**
 * Checks the option, and returns a test of whether it lists a member.
 *
 * @param definition The generated JSON Schema, if there is one.
 */
export function parseAsPassed(entries: unknown, definition: unknown): (location: Location) => boolean {
  if (!Array.isArray(entries)) {
    throw optionError("asPassed", `must be an array of member names; received ${kindOf(entries)}`);
  }
  const patterns = Array.from(entries, (entry: unknown, i) => {
    checkNonEmptyString(`asPassed[${i}]`, entry);
    const names = entry === root ? [] : entry.split(".");
    if (entry.startsWith(`${root}/`) || !mayDeclare(definition, names)) {
      throw optionError("asPassed", `lists ${JSON.stringify(entry)}, which the schema does not declare; ${syntax}`);
    }
    return names;
  });
  return (location) => patterns.some((names) => matches(names, location));
}

export function locate(value: unknown, path: Path): Location {
  return path.map((key, i) => (Array.isArray(valueAt(value, path.slice(0, i))) ? Number(key) : key));
}

/** Returns the entry that lists a member, in all items of its arrays. */
export function entryFor(location: Location): string {
  return location.filter((key) => typeof key === "string").join(".") || root;
}

function matches(names: readonly string[], location: Location): boolean {
  let next = 0;
  for (const key of location) {
    if (next < names.length && (typeof key === "string" || isIndex(names[next]))) {
      const length = names[next] === "*" ? 1 : lengthOfMatch(names, next, String(key));
      if (length === 0) {
        return false;
      }
      next += length;
    }
  }
  return next === names.length;
}

/** Returns how many of the names from `start` spell the key, which may contain dots itself. Returns 0 if they do not. */
function lengthOfMatch(names: readonly string[], start: number, key: string): number {
  const parts = key.split(".");
  return parts.every((part, i) => part === names[start + i]) ? parts.length : 0;
}

/** Returns `false` only if the definition lists the members of each object on the path, and lacks this one. */
function mayDeclare(definition: unknown, path: readonly string[]): boolean {
  /** @param ancestors The nodes that have led here without using a name. A definition may be recursive. */
  function visit(node: unknown, names: readonly string[], ancestors: readonly unknown[]): boolean {
    if (names.length === 0 || !isObject(node)) {
      return node !== false;
    }
    if (ancestors.includes(node)) {
      return false;
    }
    const enter = (part: unknown, used = 0) => visit(part, names.slice(used), used > 0 ? [] : [...ancestors, node]);
    const { $ref, type, properties, patternProperties, additionalProperties, prefixItems = [], items } = Object(node);
    const branches = node["anyOf"] ?? node["oneOf"] ?? node["allOf"];
    if (typeof $ref === "string") {
      return enter(resolvePointer(definition, $ref.slice(1)));
    }
    if (type === "array") {
      const parts = [...prefixItems, items ?? prefixItems.length === 0];
      return parts.some((part) => enter(part, isIndex(names[0]) ? 1 : 0));
    }
    if (type !== "object") {
      return type === undefined
        ? !Array.isArray(branches) || branches.some((part) => enter(part))
        : [type].flat().some(isCompound);
    }
    const isDeclared = Object.entries(properties ?? {}).some(([key, part]) => {
      const used = names[0] === "*" ? 1 : lengthOfMatch(names, 0, key);
      return used > 0 && enter(part, used);
    });
    const others = [...Object.values(patternProperties ?? {}), additionalProperties ?? properties === undefined];
    // The key of a record may contain dots.
    const lengths = names[0] === "*" ? [1] : names.map((_, i) => i + 1);
    return isDeclared || others.some((part) => lengths.some((used) => enter(part, used)));
  }

  return visit(definition, path, []);
}

function isCompound(type: unknown): boolean {
  return type === "object" || type === "array";
}
