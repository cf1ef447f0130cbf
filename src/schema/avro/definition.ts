import type avsc from "avsc";

// Brokers accept more schemas than avsc does: nested type objects, names in objects (`{ type: "Name" }`), union
// defaults of any branch rather than only the first (Avro 1.12), and a logical type next to a field's type rather than
// inside it.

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
  /** The defaults that avsc rejects, by field definition. */
  readonly others: ReadonlyMap<unknown, unknown>;
  /** The scales of decimals, by type definition. */
  readonly scales: ReadonlyMap<unknown, number>;
}

/** The logical types whose values are converted, with their allowed underlying types. */
// biome-ignore format: a table
const logicalTypes: Readonly<Record<string, readonly string[]>> = {
  decimal: ["bytes", "fixed"], uuid: ["string", "fixed"], date: ["int"],
  "timestamp-millis": ["long"], "timestamp-micros": ["long"], "timestamp-nanos": ["long"],
  "local-timestamp-millis": ["long"], "local-timestamp-micros": ["long"], "local-timestamp-nanos": ["long"],
};

export const logicalNames: readonly string[] = Object.keys(logicalTypes);

/** Returns a copy of the schema in a form that avsc accepts. If `logical` is set, valid logical types are kept. */
export function forAvsc(schema: unknown, logical: boolean): ForAvsc {
  const others = new Map<unknown, unknown>();
  const scales = new Map<unknown, number>();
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
      // A reference to a named type.
      return type;
    }
    // Avro readers ignore unknown and invalid logical types.
    const isValid = Object.hasOwn(logicalTypes, String(named)) && logicalTypes[String(named)]?.includes(String(type));
    const logicalType = logical && isValid ? named : undefined;
    if (type === "long" && logicalType === undefined) {
      // avsc only uses the custom long type if it is referenced by its bare name.
      return type;
    }
    const copied = {
      ...rest,
      ...(logicalType !== undefined && { logicalType }),
      type,
      ...(items !== undefined && { items: copy(items) }),
      ...(values !== undefined && { values: copy(values) }),
      ...(fields !== undefined && { fields: Array.isArray(fields) ? fields.map(copyField) : fields }),
    };
    const scale = Number(rest.scale ?? 0);
    if (isValid && named === "decimal" && Number.isInteger(scale) && scale >= 0) {
      scales.set(copied, scale);
    }
    return copied;
  };
  const copyField = (field: AvroDefinition & { default?: unknown }): unknown => {
    const { type, default: initial, ...rest } = Object(field) as typeof field;
    // avsc cannot choose between two integer types.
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
  return { plain: copy(schema) as avsc.Schema, others, scales };
}

/** Moves a logical type from the enclosing field or type into the nested type. */
function withLogical(type: unknown, { logicalType, precision, scale }: AvroDefinition): unknown {
  if (logicalType === undefined || Array.isArray(type)) {
    return type;
  }
  return { logicalType, precision, scale, ...(typeof type === "string" ? { type } : (type as object)) };
}

/** Rejects enum symbols that are named like members of `Object.prototype`, which avsc mistakes for duplicates. */
function checkSymbols({ type, symbols }: AvroDefinition): void {
  const name = type === "enum" && Array.isArray(symbols) && symbols.find((symbol) => symbol in Object.prototype);
  if (name) {
    throw new Error(`avsc does not support the enum symbol ${JSON.stringify(name)}`);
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

/** Whether a JSON default value can be valid for a type, based only on the type's name. */
function mayBe(type: unknown, initial: unknown): boolean {
  const name = typeof type === "object" && type !== null ? (type as AvroDefinition).type : type;
  const kind = initial === null ? "null" : typeof initial;
  return Object.hasOwn(kinds, String(name))
    ? kinds[String(name)] === kind
    : !["null", "boolean", "number"].includes(kind);
}

/** Factories for the field defaults that avsc does not support. */
export type Defaults = ReadonlyMap<avsc.types.Field, () => unknown>;

/**
 * Builds the field defaults that avsc does not support. Throws for a default that matches no union branch. `type` must
 * be built from the copy that {@link forAvsc} returns.
 */
export function otherDefaults(type: avsc.Type, { plain, others }: ForAvsc): Defaults {
  const defaults = new Map<avsc.types.Field, () => unknown>();
  eachType(type, plain, (record, { fields = [] }) => {
    for (const [i, field] of fieldsOf(record).entries()) {
      if (others.has(fields[i])) {
        const make = () => branchValue(field.type as avsc.types.WrappedUnionType, others.get(fields[i]));
        make();
        defaults.set(field, make);
      }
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
      // Try the next branch.
    }
  }
  throw new Error(`incompatible field default ${typeof initial === "bigint" ? initial : JSON.stringify(initial)}`);
}

/** The scale of each `bytes` or `fixed` type that is a decimal. */
export type DecimalScales = ReadonlyMap<avsc.Type, number>;

/** Finds the decimals of a schema. `type` must be built from the copy that {@link forAvsc} returns. */
export function decimalScales(type: avsc.Type, { plain, scales }: ForAvsc): DecimalScales {
  const byType = new Map<avsc.Type, number>();
  eachType(type, plain, (inner, definition) => {
    const scale = scales.get(definition);
    if (scale !== undefined) {
      byType.set(inner, scale);
    }
  });
  return byType;
}

function fieldsOf(type: avsc.Type): readonly avsc.types.Field[] {
  return (type as Partial<avsc.types.RecordType>).fields ?? [];
}

/** Visits every type that is defined by more than a name once, with its definition. */
function eachType(
  type: avsc.Type,
  schema: unknown,
  visit: (type: avsc.Type, definition: AvroDefinition) => void,
): void {
  if (typeof schema !== "object" || schema === null) {
    return;
  }
  visit(type, schema);
  const { fields = [], items, values } = schema as AvroDefinition;
  const { typeName } = type;
  if (typeName.startsWith("union:")) {
    for (const [i, branch] of (type as avsc.types.WrappedUnionType).types.entries()) {
      eachType(branch, (schema as unknown[])[i], visit);
    }
  } else if (typeName === "array") {
    eachType((type as avsc.types.ArrayType).itemsType, items, visit);
  } else if (typeName === "map") {
    eachType((type as avsc.types.MapType).valuesType, values, visit);
  } else {
    for (const [i, field] of fieldsOf(type).entries()) {
      eachType(field.type, fields[i]?.type, visit);
    }
  }
}
