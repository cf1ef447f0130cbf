import { at } from "../value-path.ts";
import {
  anyOf,
  type Constraints,
  type Form,
  formsOf,
  matches,
  referred,
  schemaIn,
  valuesOf,
} from "./evolution-schema.ts";
import {
  allows,
  exactly,
  isEqual,
  listOf,
  named,
  typeOf,
  typesOf,
  unknownRule,
  valueFaults,
} from "./evolution-values.ts";

// Finds values that the writer's JSON Schema allows and the reader's rejects. The problem is undecidable in general, so
// uncertain cases are reported as incompatible. The check assumes that messages never contain a property that only the
// reader's schema lists, and that the branches of a oneOf are mutually exclusive.

type Fault = readonly [path: string, words: string];
/** Lists the reasons why the reader's schema may reject a value that satisfies all of the writer's schemas. */
type Compare = (reading: unknown, writing: readonly unknown[], step?: string) => Fault[];

const maxFaults = 50;

/** Lists the incompatibilities between a reader's and a writer's JSON Schema, each prefixed with its path. */
export function jsonFaults(reader: string, writer: string): string[] {
  const ids = new Map<unknown, number>();
  const idOf = (schema: unknown) => ids.get(schema) ?? ids.set(schema, ids.size).size - 1;
  const compared = new Map<string, Fault[]>();

  const compare: Compare = (given, all, step = "") => {
    const reading = referred(given ?? true);
    const writing = [...new Set(all.map(referred))];
    const key = [reading, ...writing].map(idOf).join();
    if (!compared.has(key) && reading !== true) {
      // Record an empty result first, so that recursive schemas terminate.
      compared.set(key, []);
      const forms = formsOf(reading);
      compared.set(
        key,
        formsOf({ allOf: writing })
          .flatMap((form) => formFaults(compare, forms, form))
          .slice(0, maxFaults),
      );
    }
    return (compared.get(key) ?? []).map(([path, words]) => [step + path, words]);
  };

  const faults = compare(schemaIn(reader), [schemaIn(writer)]);
  return [...new Set(faults.map(([path, words]) => at(path.replace(/^\./, ""), words)))];
}

/**
 * Compares one alternative of the writer's schema with the reader's alternatives in `forms`. At least one of the
 * reader's alternatives must match.
 */
function formFaults(compare: Compare, forms: readonly Form[], writing: Form): Fault[] {
  function ofType(type: string, form: Form): Fault[] {
    const faults = forms
      .filter((one) => allows(one, type))
      .map((one) =>
        one.flatMap((reading) => [
          ...valueFaults(reading, form, type).map((words): Fault => ["", words]),
          ...(type === "object" ? propertyFaults(compare, reading, form) : []),
          ...(type === "array" ? itemFaults(compare, reading, form) : []),
          ...conditionFaults(compare, reading, [...form, { type }]),
        ]),
      );
    const read =
      forms.length === 0 ? "but rejected by the reader" : `read as ${[...new Set(forms.map(named))].join(" or ")}`;
    // Report the closest alternative, which is probably the intended one.
    return (
      faults.sort((a, b) => a.length - b.length)[0] ?? [
        ["", `written as ${forms.length > 1 ? type : named(writing)}, ${read}`],
      ]
    );
  }
  const refused = listOf(writing)?.filter((value) => ofType(typeOf(value), [exactly(value), ...writing]).length > 0);
  return (
    refused?.map((value) => ["", `the writer allows ${JSON.stringify(value)}, but the reader rejects it`]) ??
    typesOf(writing).flatMap((type) => ofType(type, writing))
  );
}

/** Returns the subschemas that apply to the property `name`. */
function schemasOf(
  { properties = {}, patternProperties = {}, additionalProperties }: Constraints,
  name: string,
): unknown[] {
  const byPattern = Object.entries(patternProperties).flatMap(([pattern, schema]) =>
    matches(pattern, name) ? [schema] : [],
  );
  const own = Object.hasOwn(properties, name) ? [properties[name], ...byPattern] : byPattern;
  return own.length > 0 || additionalProperties === undefined || additionalProperties === true
    ? own
    : [additionalProperties];
}

function propertyFaults(compare: Compare, reading: Constraints, writing: Form): Fault[] {
  const {
    required = [],
    properties = {},
    patternProperties = {},
    additionalProperties: others,
    propertyNames,
    dependentSchemas = {},
  } = reading;
  const keysOf = (keyword: string) => valuesOf<object>(writing, keyword).flatMap(Object.keys);
  const writtenAs = (name: string) => writing.flatMap((one) => schemasOf(one, name));
  const always = valuesOf<string[]>(writing, "required").flat();
  const faults = required
    .filter((name) => !always.includes(name))
    .map((name): Fault => [`.${name}`, "required by the reader, but may be missing"]);
  for (const name of new Set([...keysOf("properties"), ...always, ...Object.keys(properties)])) {
    const written = writtenAs(name);
    for (const schema of (written.length > 0 || always.includes(name)) && !written.includes(false)
      ? schemasOf(reading, name)
      : []) {
      faults.push(
        ...(schema === false
          ? [[`.${name}`, "allowed by the writer, but rejected by the reader"] as const]
          : compare(schema, written, `.${name}`)),
      );
    }
  }
  // Returns the writer's schemas for a property that is not listed and matches none of the patterns in the `but`
  // argument. Within each constraint, such a property satisfies either a pattern's schema or `additionalProperties`.
  const unlisted = (pattern?: string, but: object = {}) =>
    writing.map(({ patternProperties: own = {}, additionalProperties = true }) => {
      const possible = Object.entries(own).flatMap(([one, schema]) => (one in but ? [] : [schema]));
      return (
        own[pattern as string] ??
        (possible.length > 0 ? anyOf(own, [...possible, additionalProperties]) : additionalProperties)
      );
    });
  for (const [pattern, schema] of Object.entries(patternProperties)) {
    faults.push(...compare(schema, unlisted(pattern), `./${pattern}/`));
  }
  const ofOthers = compare(others, unlisted(undefined, patternProperties), ".*");
  faults.push(
    ...(others === false && ofOthers.length > 0
      ? [["", "the writer allows additional properties, but the reader rejects them"] as const]
      : ofOthers),
  );
  const names = unlisted().includes(false) ? { enum: keysOf("properties") } : { type: "string" };
  if (compare(propertyNames, [names, ...valuesOf(writing, "propertyNames")]).length > 0) {
    faults.push(["", unknownRule("propertyNames")]);
  }
  for (const [name, schema] of Object.entries(dependentSchemas).filter(([name]) => !writtenAs(name).includes(false))) {
    const then = [
      ...writing,
      { type: "object", required: [name] },
      ...writing.map((one) => one.dependentSchemas?.[name]),
    ];
    faults.push(...compare(schema, then).map(([path, words]): Fault => [path, `${words} (when ${name} is present)`]));
  }
  return faults;
}

function itemFaults(compare: Compare, reading: Constraints, writing: Form): Fault[] {
  const schemaAt = ({ prefixItems = [], items = true }: Constraints, i: number) => prefixItems[i] ?? items;
  const tuple = Math.max(0, ...valuesOf<unknown[]>([reading, ...writing], "prefixItems").map(({ length }) => length));
  const most = Math.min(...valuesOf<number>(writing, "maxItems"));
  const places = Array.from({ length: Math.min(tuple + 1, most) }, (_, i) => writing.map((one) => schemaAt(one, i)));
  const faults = places.flatMap((written, i) => compare(schemaAt(reading, i), written, i < tuple ? `[${i}]` : "[]"));
  const { contains, minContains = 1, maxContains = most } = reading;
  const fits = (written: unknown[]) => compare(contains, written).length === 0;
  const isEnough = (count: unknown) => Number(count) >= Number(minContains);
  const hasEnough =
    writing.some(
      (one) => one["contains"] !== undefined && isEnough(one["minContains"] ?? 1) && fits([one["contains"]]),
    ) ||
    ([0, ...valuesOf(writing, "minItems")].some(isEnough) && places.slice(0, Number(minContains)).every(fits));
  const hasFew =
    most <= Number(maxContains) ||
    writing.some((one) => isEqual(one["contains"], contains) && Number(one["maxContains"]) <= Number(maxContains));
  return contains === undefined || (hasEnough && hasFew) ? faults : [...faults, ["", unknownRule("contains")]];
}

function conditionFaults(compare: Compare, reading: Constraints, writing: Form): Fault[] {
  const same = writing.filter((one) => isEqual(one["if"], reading["if"]));
  const fails = (branch: string) => compare(reading[branch], [...writing, ...valuesOf(same, branch)]).length > 0;
  return reading["if"] !== undefined && ["then", "else"].some(fails) ? [["", unknownRule("if")]] : [];
}
