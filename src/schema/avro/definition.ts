import type avsc from "avsc";

// Brokers take more schemas than avsc does: with types within types, with names in objects (`{ type: "Name" }`), and with defaults that
// are of any branch of a union (as Avro 1.12 has it), not only of its first one. And they take a logical type that stands beside the type
// of a field, instead of within it.

interface AvroDefinition {
  readonly type?: unknown;
  readonly fields?: readonly (AvroDefinition & { readonly default?: unknown })[];
  readonly items?: unknown;
  readonly values?: unknown;
  readonly logicalType?: unknown;
  readonly precision?: unknown;
  readonly scale?: unknown;
  readonly symbols?: unknown;
}

interface ForAvsc {
  readonly plain: avsc.Schema;
  /** By the definitions of their fields: the defaults that avsc does not take. */
  readonly others: ReadonlyMap<unknown, unknown>;
}

/** The logical types that values are converted for, each with the types that it may be of. */
// biome-ignore format: a table
const logicalTypes: Readonly<Record<string, readonly string[]>> = {
  decimal: ["bytes", "fixed"], uuid: ["string", "fixed"], date: ["int"],
  "timestamp-millis": ["long"], "timestamp-micros": ["long"], "timestamp-nanos": ["long"],
  "local-timestamp-millis": ["long"], "local-timestamp-micros": ["long"], "local-timestamp-nanos": ["long"],
};

/** Their names. */
export const logicalNames: readonly string[] = Object.keys(logicalTypes);

/** A copy of the schema that avsc takes; `logical`: with the logical types that its types can have. */
export function forAvsc(schema: unknown, logical: boolean): ForAvsc {
  const others = new Map<unknown, unknown>();
  const copy = (definition: unknown): unknown => {
    if (Array.isArray(definition)) {
      return definition.map(copy);
    }
    if (typeof definition !== "object" || definition === null) {
      return definition;
    }
    const { type, fields, items, values, logicalType: named, ...rest } = definition as AvroDefinition;
    if (typeof type === "object" && type !== null) {
      return copy(withLogical(type, definition as AvroDefinition));
    }
    checkSymbols(definition as AvroDefinition);
    if (typeof type === "string" && !Object.hasOwn(kinds, type) && !complex.includes(type)) {
      // A type that was defined before.
      return type;
    }
    // Readers of Avro pass over the others.
    const isKnown = logical && Object.hasOwn(logicalTypes, String(named));
    const logicalType = isKnown && logicalTypes[String(named)]?.includes(String(type)) ? named : undefined;
    if (type === "long" && logicalType === undefined) {
      // By its name alone, avsc takes ours for it.
      return type;
    }
    return {
      ...rest,
      ...(logicalType !== undefined && { logicalType }),
      type,
      ...(items !== undefined && { items: copy(items) }),
      ...(values !== undefined && { values: copy(values) }),
      ...(fields !== undefined && { fields: Array.isArray(fields) ? fields.map(copyField) : fields }),
    };
  };
  const copyField = (field: AvroDefinition & { default?: unknown }): unknown => {
    const { type, default: initial, ...rest } = Object(field) as typeof field;
    // Of two kinds of whole numbers, avsc cannot choose.
    const isNumber = typeof initial === "number" || typeof initial === "bigint";
    const isOther = Array.isArray(type) && initial !== undefined && (isNumber || !mayBe(type[0], initial));
    const copied = {
      ...rest,
      type: copy(withLogical(type, field)),
      ...(!isOther && initial !== undefined && { default: initial }),
    };
    if (isOther) {
      others.set(copied, initial);
    }
    return copied;
  };
  return { plain: copy(schema) as avsc.Schema, others };
}

/** A type within a field, or within a type, with the logical type that stands outside. */
function withLogical(type: unknown, { logicalType, precision, scale }: AvroDefinition): unknown {
  if (logicalType === undefined || Array.isArray(type)) {
    return type;
  }
  return { logicalType, precision, scale, ...(typeof type === "string" ? { type } : (type as object)) };
}

/** avsc takes names that all objects of JavaScript have for symbols that were there before. */
function checkSymbols({ type, symbols }: AvroDefinition): void {
  const name = type === "enum" && Array.isArray(symbols) && symbols.find((symbol) => symbol in Object.prototype);
  if (name) {
    throw new Error(`the package avsc allows no symbol ${JSON.stringify(name)}`);
  }
}

const kinds: Record<string, string> = {
  null: "null",
  boolean: "boolean",
  int: "number",
  long: "number",
  float: "number",
  double: "number",
  string: "string",
  bytes: "string",
};

const complex: readonly string[] = ["record", "error", "enum", "fixed", "array", "map"];

/** Whether a default, in JSON, can be one of the type, as far as its name tells. */
function mayBe(type: unknown, initial: unknown): boolean {
  const name = typeof type === "object" && type !== null ? (type as AvroDefinition).type : type;
  const kind = initial === null ? "null" : typeof initial;
  return Object.hasOwn(kinds, String(name))
    ? kinds[String(name)] === kind
    : !["null", "boolean", "number"].includes(kind);
}

/** Make the values of fields that are left out, where avsc does not know them. */
export type Defaults = ReadonlyMap<avsc.types.Field, () => unknown>;

/** Throws for a default that is of no branch. `type`: made of the copy. */
export function otherDefaults(type: avsc.Type, { plain, others }: ForAvsc): Defaults {
  const defaults = new Map<avsc.types.Field, () => unknown>();
  eachField(type, plain, (field, definition) => {
    if (others.has(definition)) {
      const make = () => branchValue(field.type as avsc.types.WrappedUnionType, others.get(definition));
      make();
      defaults.set(field, make);
    }
  });
  return defaults;
}

function branchValue(union: avsc.types.WrappedUnionType, initial: unknown): unknown {
  for (const branch of union.types) {
    try {
      const value: unknown =
        typeof initial === "bigint" && branch.isValid(initial) ? initial : branch.fromString(JSON.stringify(initial));
      return union.typeName === "union:wrapped" ? branch.wrap(value) : value;
    } catch {
      // It is another branch's.
    }
  }
  throw new Error(`incompatible field default ${typeof initial === "bigint" ? initial : JSON.stringify(initial)}`);
}

/** Every field where it is defined, with its definition. */
function eachField(
  type: avsc.Type,
  schema: unknown,
  tell: (field: avsc.types.Field, definition: unknown) => void,
): void {
  if (typeof schema !== "object" || schema === null) {
    return;
  }
  const { fields = [], items, values } = schema as AvroDefinition;
  const { typeName } = type;
  if (typeName.startsWith("union:")) {
    for (const [i, branch] of (type as avsc.types.WrappedUnionType).types.entries()) {
      eachField(branch, (schema as unknown[])[i], tell);
    }
  } else if (typeName === "array") {
    eachField((type as avsc.types.ArrayType).itemsType, items, tell);
  } else if (typeName === "map") {
    eachField((type as avsc.types.MapType).valuesType, values, tell);
  } else if (typeName === "record" || typeName === "error") {
    for (const [i, field] of (type as avsc.types.RecordType).fields.entries()) {
      tell(field, fields[i]);
      eachField(field.type, fields[i]?.type, tell);
    }
  }
}
