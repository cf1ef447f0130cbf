// What the generators of schema changes have in common.

import { isDeepStrictEqual } from "node:util";
import type { Schema } from "../../../../src/entries/main.ts";
import type { Random } from "../../../support/random.ts";

/** The rows of the manual's table "What is not checked". */
export const exceptions = {
  omittedRule: "A rule that the definition omits",
  defaultValue: "A changed default",
  replacedField: "A replaced field",
  undeclaredField: "A new field that older messages contain",
  overlappingUnion: "A union whose branches overlap",
  zodUpdate: "What looks like an update of Zod",
} as const;

export type Exception = keyof typeof exceptions;

/** A schema, and an edit of it. */
export interface Change {
  /** Both schemas, for a counterexample. */
  readonly description: string;
  /** The rows that describe an edit of this change. */
  readonly exceptions: ReadonlySet<Exception>;
  /** Throws if an edit has made the schema invalid. */
  create(): [before: Schema<unknown, unknown>, after: Schema<unknown, unknown>];
  /** A value that the old schema probably accepts. */
  sample(): unknown;
  /** Compares what consumers of the old and of the new schema read from one message. */
  isSameMeaning(before: unknown, after: unknown): boolean;
}

/** Changes a part of a schema in place. Returns `false` if it does not apply to that part. */
export type Edit<Part> = (part: Part) => unknown;

/** Applies one edit, or sometimes two, each to a part at any depth. */
export function applyEdits<Part>(random: Random, edits: Record<string, Edit<Part>>, partsOf: () => Part[]): string[] {
  const applied: string[] = [];
  for (const count = random.pick([1, 1, 1, 2]); applied.length < count;) {
    const [name, edit] = random.pick(Object.entries(edits));
    const parts = partsOf();
    const offset = random.below(parts.length);
    if (parts.some((_, i) => edit(parts[(offset + i) % parts.length] as Part) !== false)) {
      applied.push(name);
    }
  }
  return applied;
}

export const renamed = (name: string): string => `${name}_new`;
export const originalName = (name: string): string => name.replace(/(_new)+$/, "");

export function times<T>(count: number, create: () => T): T[] {
  return Array.from({ length: count }, create);
}

/** Moves the last item to the front. Returns `false` if that changes nothing. */
export function rotate(items: unknown[]): boolean {
  return items.length > 1 && items.unshift(items.pop()) > 0;
}

/** Removes a random item, but not the last one. */
export function removeOne<T>(random: Random, items: T[]): T | false {
  return items.length > 1 && (items.splice(random.below(items.length), 1)[0] as T);
}

/**
 * Compares two readings of a message whose fields are identified by name. A field that only one schema declares has no
 * meaning to keep. `simplify` removes the differences of representation.
 */
export function haveSameFields(
  [before, after]: readonly unknown[],
  [namesBefore, namesAfter]: readonly [string[], string[]],
  simplify: (value: unknown) => unknown,
): boolean {
  const kept = namesAfter.filter((name) => namesBefore.includes(originalName(name)));
  const isField = (key: string) => /^f\d+/.test(key);
  function meaningOf(input: unknown, visible: string[]): unknown {
    const value = simplify(input);
    if (Array.isArray(value)) {
      return value.map((item) => meaningOf(item, visible));
    }
    if (typeof value !== "object" || value === null) {
      return value;
    }
    const members = Object.entries(value).filter(([key]) => !isField(key) || visible.includes(key));
    return Object.fromEntries(members.map(([key, member]) => [originalName(key), meaningOf(member, visible)]));
  }
  return isDeepStrictEqual(meaningOf(before, kept.map(originalName)), meaningOf(after, kept));
}
