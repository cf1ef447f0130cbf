import { classOf } from "../../../../lib/cross-realm.ts";
import { Fallback } from "../strip/fallback.ts";
import { type Container, findDifferences, isContainer, isSameData, memberOf, ownMember, type Path } from "../values.ts";
import type { Edit } from "./edits.ts";

/** What a schema has done to the members of a value. */
export interface Changes {
  /** The members that the output has not in their place. They may have been renamed. */
  readonly removed: Path[];
  readonly added: Edit[];
  /** The members that have kept their name and type, but not their value. */
  readonly replaced: Edit[];
  /** The scalars that have become a value of another type. That includes `null`. */
  readonly retyped: Edit[];
  /** The objects and arrays that have become something else, such as a `Set` or a number. */
  readonly converted: Path[];
}

/** @param fallbacks A copy of `source` in which a {@link Fallback} marks the values that a `catch` replaces. */
export function findChanges(source: unknown, output: unknown, fallbacks: unknown): Changes {
  const changes: Changes = { removed: [], added: [], replaced: [], retyped: [], converted: [] };
  const path: string[] = [];

  function visit(before: unknown, after: unknown, marks: unknown): void {
    if (marks instanceof Fallback) {
      return;
    }
    if (!isContainer(before)) {
      if (classOf(before) !== classOf(after)) {
        changes.retyped.push({ path: [...path], value: after });
      } else if (findDifferences(before, after).length > 0) {
        changes.replaced.push({ path: [...path], value: after });
      }
    } else if (Array.isArray(before) && Array.isArray(after)) {
      visitItems(before, after, marks);
    } else if (!Array.isArray(before) && !Array.isArray(after) && isContainer(after)) {
      visitProperties(before, after, marks);
    } else {
      changes.converted.push([...path]);
    }
  }

  function visitItems(before: unknown[], after: unknown[], marks: unknown): void {
    // Valibot adds the missing optional items of a tuple as `undefined`.
    if (before.length <= after.length && after.slice(before.length).every((item) => item === undefined)) {
      before.forEach((item, i) => void visitMember(String(i), item, after[i], marks));
    } else if (before.length === 0 || after.length === 0 || classOf(before[0]) === classOf(after[0])) {
      changes.replaced.push({ path: [...path], value: after });
    } else {
      changes.converted.push([...path]);
    }
  }

  function visitProperties(before: Container, after: Container, marks: unknown): void {
    for (const [key, member] of Object.entries(before)) {
      if (member !== undefined && ownMember(after, key) !== undefined) {
        visitMember(key, member, after[key], marks);
      } else if (member !== undefined && !(memberOf(marks, key) instanceof Fallback)) {
        changes.removed.push([...path, key]);
      }
    }
    for (const [key, value] of Object.entries(after)) {
      if (value !== undefined && ownMember(before, key) === undefined) {
        changes.added.push({ path: [...path, key], value });
      }
    }
  }

  function visitMember(key: string, before: unknown, after: unknown, marks: unknown): void {
    if (!isSameData(before, after)) {
      path.push(key);
      visit(before, after, memberOf(marks, key));
      path.pop();
    }
  }

  visit(source, output, fallbacks);
  return changes;
}
