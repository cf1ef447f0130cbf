type Definition = {
  type?: unknown;
  name?: string;
  namespace?: string | null;
  fields?: Definition[];
  items?: unknown;
  values?: unknown;
};

const builtIn = /^(null|boolean|int|long|float|double|bytes|string|record|error|enum|fixed|array|map)$/;
const fullName = (name: string, namespace: string) =>
  name.includes(".") || !namespace ? name : `${namespace}.${name}`;
const namespaceOf = (name: string) => name.slice(0, Math.max(0, name.lastIndexOf(".")));

/**
 * Returns a copy of an Avro schema in which each named type is defined at its first use. The definitions are collected
 * in `defined`, and `find` resolves the names of external types.
 */
function define(
  schema: unknown,
  outer: string,
  defined: Map<string, Definition>,
  find: (name: string) => Definition | undefined,
): unknown {
  const inner = (one: unknown, namespace = outer) => define(one, namespace, defined, find);
  if (typeof schema === "string") {
    const name = fullName(schema, outer);
    const other = builtIn.test(schema) || defined.has(name) ? undefined : find(name);
    return other ? inner(other) : schema;
  }
  if (Array.isArray(schema) || typeof schema !== "object" || schema === null) {
    return Array.isArray(schema) ? schema.map((one) => inner(one)) : schema;
  }
  const { type, name, namespace = outer, fields, items, values } = schema as Definition;
  if (typeof name !== "string" || !/^(record|error|enum|fixed)$/.test(String(type))) {
    return { ...schema, type: inner(type), items: inner(items), values: inner(values) };
  }
  const full = fullName(name, namespace ?? "");
  if (defined.has(full)) {
    return full;
  }
  // Set the namespace explicitly, so that the type does not inherit a different namespace when it is inlined.
  defined.set(full, { ...schema, namespace: namespaceOf(full) });
  return { ...schema, fields: fields?.map((field) => ({ ...field, type: inner(field.type, namespaceOf(full)) })) };
}

/**
 * Inlines the types that an Avro schema references, since the registry stores a single definition. Returns `undefined`
 * if the schema uses no type from `others`.
 */
export function bundleAvro(schema: unknown, others: () => readonly unknown[]): unknown {
  let known: Map<string, Definition>[] | undefined;
  let isNeeded = false;
  const whole = define(schema, "", new Map(), (name) => {
    known ??= others().map((other) => {
      const defined = new Map<string, Definition>();
      define(other, "", defined, () => undefined);
      return defined;
    });
    const found = known.flatMap((defined) => defined.get(name) ?? []);
    if (new Set(found.map((one) => JSON.stringify(one))).size > 1) {
      throw new TypeError(`type ${name} has ${found.length} conflicting definitions`);
    }
    isNeeded ||= found.length > 0;
    return found[0];
  });
  return isNeeded ? whole : undefined;
}
