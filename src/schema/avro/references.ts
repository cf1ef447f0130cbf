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

/** A copy that defines each named type at its first use. `defined` collects them; `find` resolves external names. */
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
  // Pin the namespace, so that the type does not inherit another one where it is inlined.
  defined.set(full, { ...schema, namespace: namespaceOf(full) });
  return { ...schema, fields: fields?.map((field) => ({ ...field, type: inner(field.type, namespaceOf(full)) })) };
}

/** Inlines referenced types, since the registry stores one definition. `undefined` if none of `others` is needed. */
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
