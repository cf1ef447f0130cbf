import { type Container, type Path, setMember, valueAt } from "../values.ts";

/** Sets a member. Without a `value`, it removes the member from the JSON. */
export interface Edit {
  readonly path: Path;
  readonly value?: unknown;
}

export const keyOf = (path: Path): string => path.at(-1) ?? "";

/** Groups members by their path without array indexes, so that all items of an array share their members' names. */
export function groupByName<T>(root: unknown, members: readonly T[], pathOf: (member: T) => Path): [T, ...T[]][] {
  const groups = new Map<string, [T, ...T[]]>();
  for (const member of members) {
    const path = pathOf(member);
    const name = JSON.stringify(path.filter((_, i) => !Array.isArray(valueAt(root, path.slice(0, i)))));
    if (!groups.get(name)?.push(member)) {
      groups.set(name, [member]);
    }
  }
  return [...groups.values()];
}

/** Returns a test of whether a path leads into one of `paths`, or the reverse. */
export function overlapping(paths: readonly Path[]): (path: Path) => boolean {
  const prefixesOf = (path: Path) => ["", ...path].map((_, length) => JSON.stringify(path.slice(0, length)));
  const whole = new Set(paths.map((path) => JSON.stringify(path)));
  const prefixes = new Set(paths.flatMap(prefixesOf));
  return (path) =>
    whole.size > 0 && (prefixes.has(JSON.stringify(path)) || prefixesOf(path).some((prefix) => whole.has(prefix)));
}

/** Copies only the containers that change. */
export function applyEdits(source: unknown, edits: readonly Edit[]): unknown {
  const root: Container = { source };
  const copies = new Set<unknown>();

  function copyAt(parent: Container, key: string): Container {
    const child = parent[key] as Container;
    const copy = copies.has(child) ? child : ((Array.isArray(child) ? [...child] : { ...child }) as Container);
    copies.add(copy);
    setMember(parent, key, copy);
    return copy;
  }

  for (const { path, value } of edits) {
    const keys = ["source", ...path];
    setMember(keys.slice(0, -1).reduce(copyAt, root), keyOf(keys), value);
  }
  return root["source"];
}
