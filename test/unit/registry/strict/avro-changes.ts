import type { AvroEncoding } from "../../../../src/entries/avro.ts";
import { anyAvro } from "../../../support/avro-writers.ts";
import type { Random } from "../../../support/random.ts";
import {
  applyEdits,
  type Change,
  type Edit,
  type Exception,
  haveSameFields,
  removeOne,
  renamed,
  rotate,
  times,
} from "./change.ts";

interface Field {
  name: string;
  type: Node;
  /** The seed of its default value. */
  default?: number | undefined;
  aliases?: string[];
}

type Node =
  | { kind: "leaf"; leaf: string; name: string }
  | { kind: "enum"; name: string; symbols: string[]; default?: string | undefined }
  | { kind: "record"; name: string; fields: Field[]; aliases?: string[] }
  | { kind: "array" | "map"; item: Node }
  | { kind: "union"; branches: Node[] };

const bytes = (...values: number[]) => Uint8Array.from(values);
const decimal = (precision: number, scale: number) => ({ type: "bytes", logicalType: "decimal", precision, scale });

/** Each type's definition, its values, and two defaults. */
const leaves: Record<string, [definition: unknown, values: unknown[], defaults?: unknown[]]> = {
  null: ["null", [null], [null, null]],
  boolean: ["boolean", [true, false], [true, false]],
  int: ["int", [0, -5, 2 ** 24 + 1], [0, 1]],
  long: ["long", [0, 7, 5e9 + 1, 2n ** 53n + 1n], [0, 1]],
  float: ["float", [0, 1.5, Math.fround(0.1)], [0, 1]],
  double: ["double", [0, 0.1, 1e300], [0, 1]],
  string: ["string", ["", "abc", "12", "é", "漢", "NEW"], ["", "a"]],
  javaString: [{ type: "string", "avro.java.string": "String" }, ["abc"], ["", "a"]],
  bytes: ["bytes", [bytes(), bytes(97), bytes(255, 254), bytes(49, 50)], ["", "a"]],
  fixed2: [{ type: "fixed", size: 2 }, [bytes(97, 98)]],
  fixed3: [{ type: "fixed", size: 3 }, [bytes(255, 0, 1)]],
  uuid: [{ type: "string", logicalType: "uuid" }, ["00000000-0000-4000-8000-000000000001"]],
  date: [{ type: "int", logicalType: "date" }, [20_000]],
  millis: [{ type: "long", logicalType: "timestamp-millis" }, [1_772_323_200_000]],
  micros: [{ type: "long", logicalType: "timestamp-micros" }, [1_772_323_200_000_000]],
  cents: [decimal(9, 2), ["12.30", "1234567.89"]],
  fewCents: [decimal(4, 2), ["12.30"]],
  mills: [decimal(9, 3), ["12.305"]],
};

function childrenOf(node: Node): Node[] {
  return "fields" in node
    ? node.fields.map(({ type }) => type)
    : "branches" in node
      ? node.branches
      : "item" in node
        ? [node.item]
        : [];
}

const nodesOf = (node: Node): Node[] => [node, ...childrenOf(node).flatMap(nodesOf)];
const fieldsOf = (root: Node) => nodesOf(root).flatMap((node) => ("fields" in node ? node.fields : []));

function defaultOf(node: Node, seed: number): unknown {
  switch (node.kind) {
    case "leaf":
      return leaves[node.leaf]?.[2]?.[seed];
    case "enum":
      return node.symbols[seed];
    case "union":
      return defaultOf(node.branches[0] as Node, seed);
    default:
      return { array: [], map: {}, record: undefined }[node.kind];
  }
}

function toDefinition(node: Node): unknown {
  switch (node.kind) {
    case "leaf": {
      const [definition] = leaves[node.leaf] ?? [];
      return node.leaf.startsWith("fixed") ? { ...(definition as object), name: node.name } : definition;
    }
    case "enum":
      return { type: "enum", name: node.name, symbols: node.symbols, default: node.default };
    case "record": {
      const fields = node.fields.map((field) => ({
        ...field,
        type: toDefinition(field.type),
        default: field.default === undefined ? undefined : defaultOf(field.type, field.default),
      }));
      return { type: "record", name: node.name, aliases: node.aliases, fields };
    }
    case "union":
      return node.branches.map(toDefinition);
    default:
      return { type: node.kind, [node.kind === "array" ? "items" : "values"]: toDefinition(node.item) };
  }
}

/** Without wrappers, a union selects the branch of a JSON value by its type. */
function hasOverlap(node: Node): boolean {
  const jsonTypesOf = (branch: Node) => {
    const [definition, [value] = []] = branch.kind === "leaf" ? (leaves[branch.leaf] ?? []) : [];
    const leafType = value === null ? "null" : value instanceof Uint8Array ? "string" : typeof value;
    const leafTypes = Object(definition).logicalType === "decimal" ? ["string", "number"] : leafType;
    return { leaf: leafTypes, enum: "string", record: "object", map: "object", array: "array", union: "" }[branch.kind];
  };
  const types = node.kind === "union" ? node.branches.flatMap(jsonTypesOf) : [];
  return new Set(types).size < types.length;
}

/** Removes the wrappers of unions, and the differences between the types that hold one number or text. */
function simplify(value: unknown): unknown {
  if (value instanceof Uint8Array) {
    const text = new TextDecoder().decode(value);
    return text.includes("\ufffd") ? `bytes ${value.join()}` : text;
  }
  if (typeof value === "bigint" || Number.isInteger(value)) {
    return BigInt(value as number);
  }
  const [wrapper, ...others] = Array.isArray(value) || typeof value !== "object" ? [] : Object.entries(value ?? {});
  return wrapper && others.length === 0 && !/^(f\d+|key)/.test(wrapper[0]) ? simplify(wrapper[1]) : value;
}

export function generateAvroChange(encoding: AvroEncoding, random: Random): Change {
  let count = 0;
  const exceptions = new Set<Exception>();
  const leaf = (name: string = random.pick(Object.keys(leaves))): Node => ({
    kind: "leaf",
    leaf: name,
    name: `T${count++}`,
  });
  const field = (depth: number): Field => ({
    name: `f${count++}`,
    type: anyNode(depth),
    default: random.pick([0, undefined]),
  });
  const record = (depth: number): Node => ({
    kind: "record",
    name: `T${count++}`,
    fields: times(1 + random.below(2), () => field(depth - 1)),
  });

  function anyNode(depth: number, mayBeUnion = true): Node {
    const enumeration = (): Node => ({
      kind: "enum",
      name: `T${count++}`,
      symbols: ["NEW", "PAID", "LOST"],
      default: random.pick(["NEW", undefined]),
    });
    const containers = [
      () => record(depth),
      (): Node => ({ kind: random.pick(["array", "map"] as const), item: anyNode(depth - 1) }),
    ];
    const union = (): Node => ({
      kind: "union",
      branches: [random.below(2) ? leaf("null") : anyNode(depth - 1, false), anyNode(depth - 1, false)],
    });
    return random.pick([
      leaf,
      leaf,
      enumeration,
      ...(depth > 0 ? containers : []),
      ...(depth > 0 && mayBeUnion ? [union] : []),
    ])();
  }

  function sample(node: Node): unknown {
    switch (node.kind) {
      case "leaf":
        return random.pick(leaves[node.leaf]?.[1] ?? []);
      case "enum":
        return random.pick(node.symbols);
      case "record":
        return Object.fromEntries(node.fields.map(({ name, type }) => [name, sample(type)]));
      case "array":
        return times(random.below(3), () => sample(node.item));
      case "map":
        return { key: sample(node.item) };
      case "union":
        return sample(random.pick(node.branches));
    }
  }

  const replace = (node: Node, next: Node) => node !== after && Object.assign(clear(node), next);
  const onField =
    (edit: (field: Field) => unknown): Edit<Node> =>
    (node) =>
      node.kind === "record" && edit(random.pick(node.fields));
  const membersOf = (node: Node): unknown[] =>
    "fields" in node ? node.fields : "branches" in node ? node.branches : "symbols" in node ? node.symbols : [];

  const edits: Record<string, Edit<Node>> = {
    "add a field": (node) => node.kind === "record" && node.fields.push(field(1)),
    "add a symbol": (node) => node.kind === "enum" && node.symbols.splice(random.below(3), 0, `S${count++}`),
    "add a branch": (node) => node.kind === "union" && node.branches.splice(random.below(3), 0, anyNode(1, false)),
    remove: (node) => removeOne(random, membersOf(node)),
    reorder: (node) => rotate(membersOf(node)),
    "rename a field": onField((field) => Object.assign(field, { name: renamed(field.name) })),
    "rename a field with an alias": onField((field) =>
      Object.assign(field, { name: renamed(field.name), aliases: [field.name] }),
    ),
    "rename a type": (node) =>
      "name" in node &&
      Object.assign(node, { name: renamed(node.name), aliases: random.pick([[node.name], undefined]) }),
    "change a default": onField((field) => Object.assign(field, { default: random.pick([0, 1, undefined]) })),
    "change a leaf": (node) => node.kind === "leaf" && Object.assign(node, { leaf: random.pick(Object.keys(leaves)) }),
    promote: (node) => {
      const families = [
        ["int", "long", "float", "double", "date", "millis"],
        ["string", "bytes", "uuid", "javaString", "cents", "fewCents"],
      ];
      const family = node.kind === "leaf" && families.find((names) => names.includes(node.leaf));
      return family ? Object.assign(node, { leaf: random.pick(family) }) : false;
    },
    retype: (node) => replace(node, anyNode(1)),
    "make nullable": (node) =>
      node.kind !== "union" && replace(node, { kind: "union", branches: [leaf("null"), { ...node }] }),
    "keep one branch": (node) => node.kind === "union" && replace(node, random.pick(node.branches)),
  };

  const before = record(2);
  const after = structuredClone(before);
  const applied = applyEdits(random, edits, () => nodesOf(after));

  const namesOf = (root: Node) => fieldsOf(root).map(({ name }) => name);
  const isNullable = (type: Node) =>
    [type, ...(type.kind === "union" ? type.branches : [])].some((node) => "leaf" in node && node.leaf === "null");
  const isReplaced = ({ name, aliases = [], default: seed, type }: Field) =>
    name.endsWith(renamed("")) &&
    !aliases.some((alias) => namesOf(before).includes(alias)) &&
    (seed !== undefined || isNullable(type));
  if (fieldsOf(after).some(isReplaced)) {
    exceptions.add("replacedField");
  }
  if (
    nodesOf(after).some(
      (node) => node.kind === "enum" && node.default && !["PAID", "LOST"].every((name) => node.symbols.includes(name)),
    )
  ) {
    exceptions.add("defaultValue");
  }
  const overlapsOf = (root: Node) => JSON.stringify(nodesOf(root).filter(hasOverlap));
  if (encoding === "plain-json" && overlapsOf(before) !== overlapsOf(after)) {
    exceptions.add("overlappingUnion");
  }
  const [oldText = "", newText = ""] = [before, after].map((root) => JSON.stringify(toDefinition(root)));
  return {
    description: `${applied.join(", ")}:\n${oldText}\n${newText}`,
    exceptions,
    create: () => [anyAvro("s", { schema: oldText, encoding }), anyAvro("s", { schema: newText, encoding })],
    sample: () => sample(before),
    isSameMeaning: (...readings) => haveSameFields(readings, [namesOf(before), namesOf(after)], simplify),
  };
}

function clear(node: object): object {
  for (const key of Object.keys(node)) {
    Reflect.deleteProperty(node, key);
  }
  return node;
}
