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

/** A copy in which each named type is defined where it is first used. `defined` gets them; `find` gives those that the schema only names. */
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
  // With its namespace, which it must not take from its new place.
  defined.set(full, { ...schema, namespace: namespaceOf(full) });
  return { ...schema, fields: fields?.map((field) => ({ ...field, type: inner(field.type, namespaceOf(full)) })) };
}

/** One schema with the types that it names, since the registry keeps one text. `undefined` where it needs none of `others`. */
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
      throw new TypeError(`the type ${name} has ${found.length} definitions, which differ`);
    }
    isNeeded ||= found.length > 0;
    return found[0];
  });
  return isNeeded ? whole : undefined;
}
