import { isDeepStrictEqual } from "node:util";
import { json } from "../../../../src/entries/main.ts";
import type { Random } from "../../../support/random.ts";
import {
  applyEdits,
  type Change,
  type Edit,
  type Exception,
  haveSameFields,
  originalName,
  removeOne,
  renamed,
  rotate,
  times,
} from "./change.ts";
import { type Field, type Library, type Node, toSchema } from "./json-libraries.ts";

// biome-ignore format: a list of values
const scalars: readonly unknown[] = [
  "", "a", "abc", "ABC", " ab ", "abcdef", "😀😀", "12", "YQ==", "ada@example.com", "https://example.com", "https", "ftp://x.org",
  "::1", "2026-03-01", "2026-03-01T10:00:00Z", "2026-03-01T10:00:00.000Z", "2026-03-01T10:00:00+01:00",
  "00000000-0000-4000-8000-000000000001", "00000000-0000-7000-8000-000000000001", "00000000-0000-0000-0000-000000000001",
  "eyJhbGciOiJIUzI1NiJ9.e30.c2ln", 0, 1, -3, 12, 12.5, 0.001, 5e9, true, null, new Date(0), 12n, [], [1, 1], [1, 2], { k: 1 },
];

const schemaOf = (library: Library, node: Node) => json("s", { schema: toSchema(library, node), validate: true });

/** Creates a generator of changes. The values of each leaf are the scalars that the client sends with it. */
export async function createJsonChanges(library: Library): Promise<(random: Random) => Change> {
  const valuesByLeaf = new Map<string, unknown[]>();
  for (const name of Object.keys(library.leaves)) {
    const schema = schemaOf(library, { kind: "leaf", name });
    await schema.prepare?.();
    const results = await Promise.allSettled(scalars.map(async (value) => schema.encode(value)));
    valuesByLeaf.set(
      name,
      scalars.filter((_, i) => results[i]?.status === "fulfilled"),
    );
  }
  return (random) => generate(library, valuesByLeaf, random);
}

function childrenOf(node: Node): Node[] {
  return "fields" in node
    ? node.fields.map(({ node }) => node)
    : "items" in node
      ? node.items
      : "item" in node
        ? [node.item]
        : [];
}

const nodesOf = (node: Node): Node[] => [node, ...childrenOf(node).flatMap(nodesOf)];
const fieldNamesOf = (root: Node) =>
  nodesOf(root).flatMap((node) => ("fields" in node ? node.fields.map(({ name }) => name) : []));
const hasLeaf = (root: Node, prefix: string) =>
  nodesOf(root).some((node) => node.kind === "leaf" && node.name.startsWith(prefix));

function replace(node: Node, next: Node): void {
  for (const key of Object.keys(node)) {
    Reflect.deleteProperty(node, key);
  }
  Object.assign(node, next);
}

function generate(library: Library, valuesByLeaf: ReadonlyMap<string, unknown[]>, random: Random): Change {
  let count = 0;
  const exceptions = new Set<Exception>();
  /** The names that producers already send, although the old schema does not declare them. */
  const undeclared: string[] = [];
  const leaf = (): Node => ({ kind: "leaf", name: random.pick([...valuesByLeaf.keys()]) });

  function field(depth: number, node: Node = anyNode(depth)): Field {
    const presence = random.pick(["required", "required", "optional", "default"] as const);
    const mayHaveDefault = presence === "default" && node.kind === "enum";
    return {
      name: `f${count++}`,
      node,
      presence: mayHaveDefault ? { default: "new" } : presence === "required" ? presence : "optional",
    };
  }

  function object(depth: number): Node {
    const fields = times(1 + random.below(2), () => field(depth - 1));
    return { kind: "object", fields, unknownKeys: random.pick(["default", "default", "rejected", "kept"] as const) };
  }

  function anyNode(depth: number): Node {
    const child = () => anyNode(depth - 1);
    const containers: (() => Node)[] = [
      () => object(depth),
      () => ({ kind: "array", item: child(), max: 2 }),
      () => ({ kind: random.pick(["record", "nullable"] as const), item: child() }),
      () => ({ kind: "tuple", items: [child(), child()], isOpen: random.below(3) === 0 }),
      () => ({ kind: "union", items: [child(), child()], isExclusive: random.below(3) === 0 }),
    ];
    const enumeration = (): Node => ({ kind: "enum", values: ["new", "paid", "abc"] });
    return random.pick([leaf, leaf, leaf, enumeration, ...(depth > 0 ? containers : [])])();
  }

  function sample(node: Node): unknown {
    switch (node.kind) {
      case "leaf":
        return random.pick(valuesByLeaf.get(node.name) ?? []);
      case "enum":
        return random.pick(node.values);
      case "object": {
        const present = node.fields.filter(({ presence }) => presence === "required" || random.below(3) > 0);
        const extras = node.unknownKeys === "rejected" ? [] : undeclared.map((name) => [name, random.pick(scalars)]);
        return Object.fromEntries([...present.map(({ name, node }) => [name, sample(node)]), ...extras]);
      }
      case "array":
        return times(random.below(node.max + 1), () => sample(node.item));
      case "record":
        return random.below(4) === 0 ? {} : { key: sample(node.item) };
      case "nullable":
        return random.below(3) === 0 ? null : sample(node.item);
      case "tuple":
        return [...node.items.map(sample), ...(node.isOpen && random.below(2) === 0 ? ["rest"] : [])];
      case "union":
        return sample(random.pick(node.items));
    }
  }

  /** What a branch can match: its JSON values, and the kinds of container. */
  function matchesOf(node: Node): string[] {
    if (node.kind === "leaf") {
      const values = valuesByLeaf.get(node.name) ?? [];
      const kinds = values.map((value) =>
        Array.isArray(value) ? "array" : value?.constructor === Object ? "object" : "",
      );
      const texts = values.map((value) => JSON.stringify(typeof value === "bigint" ? String(value) : value));
      return [...texts, ...kinds.filter(Boolean)];
    }
    if (node.kind === "enum") {
      return ['"abc"', '"abcdef"', '"a"', '"YQ=="'];
    }
    const isUnion = node.kind === "union" || node.kind === "nullable";
    // Valibot reads an array as an object too.
    const objects = "fallback" in library.leaves ? ["object", "array"] : "object";
    const own = { object: objects, record: objects, array: "array", tuple: "array", nullable: "null", union: [] }[
      node.kind
    ];
    return [own, isUnion ? childrenOf(node).flatMap(matchesOf) : []].flat();
  }

  function hasOverlap(node: Node): boolean {
    const branches =
      node.kind === "union"
        ? node.items.map(matchesOf)
        : node.kind === "nullable"
          ? [matchesOf(node.item), ["null"]]
          : [];
    const matches = branches.flatMap((branch) => [...new Set(branch)]);
    // The client finds a date or bigint by the library's issues, which a union can hide.
    return new Set(matches).size < matches.length || (node.kind === "union" && hasLeaf(node, "untyped"));
  }

  const onField =
    (edit: (field: Field) => unknown): Edit<Node> =>
    (node) =>
      node.kind === "object" && edit(random.pick(node.fields));

  const edits: Record<string, Edit<Node>> = {
    "add a field": (node) => node.kind === "object" && node.fields.push(field(1)),
    "declare a field": (node) => {
      if (node.kind !== "object") {
        return false;
      }
      const added = field(0);
      undeclared.push(added.name);
      exceptions.add("undeclaredField");
      return node.fields.push(added);
    },
    remove: (node) => removeOne<unknown>(random, membersOf(node)),
    reorder: (node) => node.kind !== "tuple" && rotate(membersOf(node)),
    rename: onField((field) => Object.assign(field, { name: renamed(field.name) })),
    "change the presence": onField((field) => {
      const defaults = field.node.kind === "enum" ? [{ default: "new" }, { default: "paid" }] : [];
      field.presence = random.pick(["required", "optional", ...defaults] as const);
    }),
    "change the unknown keys": (node) =>
      node.kind === "object" && Object.assign(node, { unknownKeys: random.pick(["default", "rejected", "kept"]) }),
    "change a leaf": (node) => node.kind === "leaf" && replace(node, leaf()),
    "tighten or widen a leaf": (node) => {
      const isRelated = (name: string) =>
        matchesOf({ kind: "leaf", name }).some((value) => matchesOf(node).includes(value));
      return (
        node.kind === "leaf" &&
        replace(node, { kind: "leaf", name: random.pick([...valuesByLeaf.keys()].filter(isRelated)) })
      );
    },
    retype: (node) => node !== after && replace(node, anyNode(1)),
    "make nullable": (node) => node !== after && replace(node, { kind: "nullable", item: { ...node } }),
    "make non-nullable": (node) => node.kind === "nullable" && replace(node, node.item),
    "make a union": (node) =>
      node !== after && replace(node, { kind: "union", items: [anyNode(1), { ...node }], isExclusive: false }),
    "add an item or branch": (node) => "items" in node && node.items.push(anyNode(0)),
    "add a value": (node) => node.kind === "enum" && node.values.push(`v${count++}`),
    "change a limit": (node) => node.kind === "array" && Object.assign(node, { max: random.pick([1, 3]) }),
    "open or close": (node) => node.kind === "tuple" && Object.assign(node, { isOpen: !node.isOpen }),
  };

  /** Finds the rows of the manual that describe the innermost differences. */
  function classify(old: Node, next: Node): void {
    if (old.kind === "object" && next.kind === "object") {
      for (const field of next.fields) {
        const earlier = old.fields.find(({ name }) => name === originalName(field.name));
        const mayBeAbsent = ({ presence, node }: Field) => presence !== "required" || hasLeaf(node, "fallback");
        if (earlier && earlier.name !== field.name && mayBeAbsent(field)) {
          exceptions.add("replacedField");
        }
        const fillerOf = ({ presence, node }: Field) => JSON.stringify([presence, hasLeaf(node, "fallback")]);
        if (earlier && mayBeAbsent(earlier) && mayBeAbsent(field) && fillerOf(earlier) !== fillerOf(field)) {
          exceptions.add("defaultValue");
        }
        if (earlier) {
          classify(earlier.node, field.node);
        }
      }
    } else if (old.kind === next.kind && "item" in old && "item" in next && !hasOverlap(old) && !hasOverlap(next)) {
      classify(old.item, next.item);
    } else if (!isDeepStrictEqual(old, next)) {
      const countOpen = (node: Node) => nodesOf(node).filter((part) => part.kind === "tuple" && part.isOpen).length;
      const rows: Partial<Record<Exception, boolean>> = {
        omittedRule:
          [old, next].some((node) => hasLeaf(node, "omitted")) || [old, next].every((node) => hasLeaf(node, "untyped")),
        overlappingUnion: [old, next].flatMap(nodesOf).some(hasOverlap),
        zodUpdate: "any" in library.leaves && countOpen(next) < countOpen(old),
      };
      for (const [row] of Object.entries(rows).filter(([, applies]) => applies)) {
        exceptions.add(row as Exception);
      }
      for (const oldPart of nodesOf(old).filter((node) => node.kind === "object")) {
        for (const part of nodesOf(next).filter((node) => node.kind === "object")) {
          classify(oldPart, part);
        }
      }
    }
  }

  const before = object(2);
  const after = structuredClone(before);
  const applied = applyEdits(random, edits, () => nodesOf(after));
  classify(before, after);
  return {
    description: `${applied.join(", ")}:\n${JSON.stringify(before)}\n${JSON.stringify(after)}`,
    exceptions,
    create: () => [schemaOf(library, before), schemaOf(library, after)],
    sample: () => sample(before),
    isSameMeaning: (...readings) => haveSameFields(readings, [fieldNamesOf(before), fieldNamesOf(after)], toJsonForm),
  };
}

function membersOf(node: Node): unknown[] {
  return "fields" in node ? node.fields : "items" in node ? node.items : "values" in node ? node.values : [];
}

/** A date or bigint means the same as its string. */
function toJsonForm(value: unknown): unknown {
  return value instanceof Date ? value.toJSON() : typeof value === "bigint" ? String(value) : value;
}
