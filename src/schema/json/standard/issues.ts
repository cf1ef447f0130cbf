// The issues that Standard Schema libraries report.

import { describeViolations } from "../violations.ts";
import { type Container, copyContainers, isContainer } from "./values.ts";

export interface Issue {
  readonly message: string;
  readonly path?: readonly unknown[] | undefined;
  /** The expected type. Not in the standard, but provided by Zod, Valibot and ArkType. */
  readonly expected?: unknown;
  /** The issues of each union branch, with paths relative to the union. Only provided by Zod. */
  readonly errors?: unknown;
  /** The same for Valibot, as one list. */
  readonly issues?: unknown;
}

export function describeIssues(issues: readonly Issue[]): string {
  return describeViolations(issues, (issue) => [["#", ...pathOf(issue)].join("/"), withoutValue(issue.message)]);
}

/**
 * Removes the invalid value from a Valibot or ArkType 2 error message. Keeps type names, as in "received undefined".
 */
function withoutValue(message: string): string {
  // One regular expression would search for the end from every parenthesis, and a message can quote many keys.
  const start = message.search(/ \(["\d]/);
  const end = message.lastIndexOf(") must be");
  const rest = start >= 0 && end > start ? message.slice(0, start) + message.slice(end + 1) : message;
  return rest.replace(/(?: but received|: Received| \(was) [-"\d[{].*/s, "");
}

/** Returns an issue's path as strings. Libraries report each segment as a key or as a `{ key }` object. */
function pathOf({ path = [] }: Issue): string[] {
  return Array.from(path, (part) => String(typeof part === "object" && part ? (part as { key: unknown }).key : part));
}

/**
 * Returns the paths of the issues, including those within the branches of unions. Zod shares the issues of a member
 * between the branches that contain it, so `seen` keeps the walk from taking exponential time.
 */
export function issuePaths(
  issues: readonly Issue[],
  base: readonly string[] = [],
  seen: Set<unknown> = new Set(),
): string[][] {
  return Array.from(issues).flatMap((issue) => {
    const path = [...base, ...pathOf(issue)];
    const branches = issue.errors ?? issue.issues;
    return [path, ...(isUnseen(branches, seen) ? issuePaths(branches.flat(), path, seen) : [])];
  });
}

function isUnseen(branches: unknown, seen: Set<unknown>): branches is Issue[][] {
  return Array.isArray(branches) && !seen.has(branches) && Boolean(seen.add(branches));
}

/**
 * Converts strings back to dates and bigints where `issues` show that the schema expects those types, as with
 * `z.date()`.
 * Modifies `root.value` in place, and returns whether anything changed.
 */
export function reviveExpected(
  root: { value: unknown },
  issues: readonly Issue[],
  base: string[] = ["value"],
  seen: Set<unknown> = new Set(),
): boolean {
  let hasRevived = false;
  for (const issue of issues) {
    const path = [...base, ...pathOf(issue)];
    if (isUnseen(issue.errors, seen)) {
      hasRevived =
        issue.errors.some((branch) => Array.isArray(branch) && reviveExpected(root, branch, path, seen)) || hasRevived;
    }
    const key = path.pop() as string;
    const parent = path.reduce(getOwnProperty, root);
    const revived = revive(getOwnProperty(parent, key), String(issue.expected));
    if (revived !== undefined) {
      if (Object.isFrozen(parent)) {
        // A `readonly()` branch of a Zod union freezes even the input that it rejects.
        root.value = copyContainers(root.value);
      }
      (path.reduce(getOwnProperty, root) as Container)[key] = revived;
      hasRevived = true;
    }
  }
  return hasRevived;
}

/** Whether {@link reviveExpected} might resolve the first issues of a validation, if it had all of them. */
export function mayNeedRevival(json: unknown, firstIssues: readonly Issue[]): boolean {
  return firstIssues.some((issue) => {
    const member = pathOf(issue).reduce(getOwnProperty, json);
    // A branch of a union may have stopped before the issue that reveals the expected type.
    return issue.errors ? hasRevivableString(member) : revive(member, String(issue.expected)) !== undefined;
  });
}

function hasRevivableString(json: unknown): boolean {
  return isContainer(json)
    ? Object.values(json).some(hasRevivableString)
    : revive(json, "date or bigint") !== undefined;
}

function getOwnProperty(parent: unknown, key: string): unknown {
  return typeof parent === "object" && parent && Object.hasOwn(parent, key) ? parent[key as keyof object] : undefined;
}

function revive(value: unknown, expected: string): Date | bigint | undefined {
  if (typeof value !== "string") {
    return undefined;
  }
  if (/\bbigint\b/.test(expected) && /^-?\d{1,1000}$/.test(value)) {
    return BigInt(value);
  }
  // In a union, ArkType only says that it expects an object.
  const date = /\bdate\b|^an object\b/i.test(expected) ? new Date(value) : undefined;
  return date?.toJSON() === value ? date : undefined;
}
