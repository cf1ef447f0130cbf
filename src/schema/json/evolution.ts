import { prefixWithPath } from "../value-path.ts";
import {
  type Alternative,
  anyOf,
  type Constraints,
  dereference,
  expandAlternatives,
  parseDefinition,
  schemasOf,
  valuesOf,
} from "./evolution-schema.ts";
import {
  allowsType,
  compareValueConstraints,
  constraintsForValue,
  describeTypes,
  describeUnprovenConstraint,
  enumValuesOf,
  isEqual,
  typeOf,
  typesOf,
} from "./evolution-values.ts";

// Finds values that the writer's JSON Schema allows and the reader's rejects. The problem is undecidable in general, so
// uncertain cases are reported as incompatible. The check assumes that messages never contain a property that only the
// reader's schema lists, and that the branches of a oneOf are mutually exclusive.

type Incompatibility = readonly [path: string, message: string];
/** Lists the reasons why the reader's schema may reject a value that satisfies all of the writer's schemas. */
type Compare = (readerSchema: unknown, writerSchemas: readonly unknown[], pathPrefix?: string) => Incompatibility[];

const maxIncompatibilities = 50;

/** Lists the incompatibilities between a reader's and a writer's JSON Schema, each prefixed with its path. */
export function findJsonIncompatibilities(reader: string, writer: string): string[] {
  return [...new Set(compareDefinitions(reader, writer).map(([path, message]) => prefixWithPath(path, message)))];
}

export function findIncompatiblePaths(reader: string, writer: string): string[] {
  return [...new Set(compareDefinitions(reader, writer).map(([path]) => path))];
}

function compareDefinitions(reader: string, writer: string): Incompatibility[] {
  const ids = new Map<unknown, number>();
  const idOf = (schema: unknown) => ids.get(schema) ?? ids.set(schema, ids.size).size - 1;
  const compared = new Map<string, Incompatibility[]>();

  const compare: Compare = (rawReader, rawWriters, pathPrefix = "") => {
    const readerSchema = dereference(rawReader ?? true);
    const writerSchemas = [...new Set(rawWriters.map(dereference))];
    const key = [readerSchema, ...writerSchemas].map(idOf).join();
    if (!compared.has(key) && readerSchema !== true) {
      // Record an empty result first, so that recursive schemas terminate.
      compared.set(key, []);
      const alternatives = expandAlternatives(readerSchema);
      compared.set(
        key,
        expandAlternatives({ allOf: writerSchemas })
          .flatMap((alternative) => compareAlternative(compare, alternatives, alternative))
          .slice(0, maxIncompatibilities),
      );
    }
    return (compared.get(key) ?? []).map(([path, message]) => [pathPrefix + path, message]);
  };

  const incompatibilities = compare(parseDefinition(reader), [parseDefinition(writer)]);
  return incompatibilities.map(([path, message]) => [path.replace(/^\./, ""), message]);
}

/**
 * Compares one alternative of the writer's schema with the reader's alternatives in `alternatives`. At least one of the
 * reader's alternatives must match.
 */
function compareAlternative(
  compare: Compare,
  alternatives: readonly Alternative[],
  writerSchemas: Alternative,
): Incompatibility[] {
  function compareType(type: string, alternative: Alternative): Incompatibility[] {
    const incompatibilities = selectCandidates(alternatives, alternative, type).map((candidate) =>
      candidate.flatMap((readerSchema) => [
        ...compareValueConstraints(readerSchema, alternative, type).map((message): Incompatibility => ["", message]),
        ...(type === "object" ? compareProperties(compare, readerSchema, alternative) : []),
        ...(type === "array" ? compareItems(compare, readerSchema, alternative) : []),
        ...compareConditionals(compare, readerSchema, [...alternative, { type }]),
      ]),
    );
    const readerDescription =
      alternatives.length === 0
        ? "but rejected by the reader"
        : `read as ${[...new Set(alternatives.map(describeTypes))].join(" or ")}`;
    // Report the closest alternative, which is probably the intended one.
    return (
      incompatibilities.sort((a, b) => a.length - b.length)[0] ?? [
        ["", `written as ${alternatives.length > 1 ? type : describeTypes(writerSchemas)}, ${readerDescription}`],
      ]
    );
  }
  const rejectedValues = enumValuesOf(writerSchemas)?.filter(
    (value) => compareType(typeOf(value), [constraintsForValue(value), ...writerSchemas]).length > 0,
  );
  return (
    rejectedValues?.map((value) => ["", `the writer allows ${JSON.stringify(value)}, but the reader rejects it`]) ??
    typesOf(writerSchemas).flatMap((type) => compareType(type, writerSchemas))
  );
}

/**
 * Returns the reader's alternatives that are worth comparing. Comparing every pair of branches of a discriminated union
 * takes seconds. If no discriminator matches, all alternatives of the type remain, so that the closest is reported.
 */
function selectCandidates(alternatives: readonly Alternative[], writer: Alternative, type: string): Alternative[] {
  const allows = (candidate: Alternative) => allowsType(candidate, type);
  const written = type === "object" && alternatives.length > 1 ? [...discriminatorsOf(writer)] : [];
  const mayMatch = (candidate: Alternative) =>
    written.every(([name, values]) => {
      const readerValues = discriminatorsOf(candidate).get(name);
      return !readerValues || values.some((value) => readerValues.some((other) => isEqual(other, value)));
    });
  const matching = alternatives.filter(mayMatch).filter(allows);
  return matching.length > 0 ? matching : alternatives.filter(allows);
}

const discriminatorCache = new WeakMap<Alternative, Map<string, unknown[]>>();

/** Returns the values of each required property that allows only constants. */
function discriminatorsOf(alternative: Alternative): Map<string, unknown[]> {
  let discriminators = discriminatorCache.get(alternative);
  if (!discriminators) {
    discriminators = new Map();
    for (const name of valuesOf<string[]>(alternative, "required").flat()) {
      const branches = expandAlternatives({
        allOf: alternative.flatMap((constraints) => schemasOf(constraints, name)),
      });
      const values = branches.flatMap(enumValuesOf);
      if (values.length > 0 && !values.includes(undefined)) {
        discriminators.set(name, values);
      }
    }
    discriminatorCache.set(alternative, discriminators);
  }
  return discriminators;
}

function compareProperties(compare: Compare, readerSchema: Constraints, writerSchemas: Alternative): Incompatibility[] {
  const {
    required = [],
    properties = {},
    patternProperties = {},
    additionalProperties: readerAdditional,
    propertyNames,
    dependentSchemas = {},
  } = readerSchema;
  const keysOf = (keyword: string) => valuesOf<object>(writerSchemas, keyword).flatMap(Object.keys);
  const writerSchemasOf = (name: string) => writerSchemas.flatMap((constraints) => schemasOf(constraints, name));
  const writerRequired = valuesOf<string[]>(writerSchemas, "required").flat();
  const incompatibilities = required
    .filter((name) => !writerRequired.includes(name))
    .map((name): Incompatibility => [`.${name}`, "required by the reader, but may be missing"]);
  for (const name of new Set([...keysOf("properties"), ...writerRequired, ...Object.keys(properties)])) {
    const schemas = writerSchemasOf(name);
    for (const schema of (schemas.length > 0 || writerRequired.includes(name)) && !schemas.includes(false)
      ? schemasOf(readerSchema, name)
      : []) {
      incompatibilities.push(
        ...(schema === false
          ? [[`.${name}`, "allowed by the writer, but rejected by the reader"] as const]
          : compare(schema, schemas, `.${name}`)),
      );
    }
  }
  // Returns the writer's schemas for a property that is not listed and matches none of the patterns in the `excluded`
  // argument. Within each constraint, such a property satisfies either a pattern's schema or `additionalProperties`.
  const getUnlistedSchemas = (pattern?: string, excluded: object = {}) =>
    writerSchemas.map(({ patternProperties: patterns = {}, additionalProperties = true }) => {
      const candidates = Object.entries(patterns).flatMap(([key, schema]) => (key in excluded ? [] : [schema]));
      return (
        patterns[pattern as string] ??
        (candidates.length > 0 ? anyOf(patterns, [...candidates, additionalProperties]) : additionalProperties)
      );
    });
  for (const [pattern, schema] of Object.entries(patternProperties)) {
    incompatibilities.push(...compare(schema, getUnlistedSchemas(pattern), `./${pattern}/`));
  }
  const additionalIncompatibilities = compare(readerAdditional, getUnlistedSchemas(undefined, patternProperties), ".*");
  incompatibilities.push(
    ...(readerAdditional === false && additionalIncompatibilities.length > 0
      ? [["", "the writer allows additional properties, but the reader rejects them"] as const]
      : additionalIncompatibilities),
  );
  const names = getUnlistedSchemas().includes(false) ? { enum: keysOf("properties") } : { type: "string" };
  if (compare(propertyNames, [names, ...valuesOf(writerSchemas, "propertyNames")]).length > 0) {
    incompatibilities.push(["", describeUnprovenConstraint("propertyNames")]);
  }
  for (const [name, schema] of Object.entries(dependentSchemas).filter(
    ([name]) => !writerSchemasOf(name).includes(false),
  )) {
    const schemasIfPresent = [
      ...writerSchemas,
      { type: "object", required: [name] },
      ...writerSchemas.map((constraints) => constraints.dependentSchemas?.[name]),
    ];
    incompatibilities.push(
      ...compare(schema, schemasIfPresent).map(
        ([path, message]): Incompatibility => [path, `${message} (when ${name} is present)`],
      ),
    );
  }
  return incompatibilities;
}

function compareItems(compare: Compare, readerSchema: Constraints, writerSchemas: Alternative): Incompatibility[] {
  const schemaAt = ({ prefixItems = [], items = true }: Constraints, i: number) => prefixItems[i] ?? items;
  const tupleLength = Math.max(
    0,
    ...valuesOf<unknown[]>([readerSchema, ...writerSchemas], "prefixItems").map(({ length }) => length),
  );
  const maxItems = Math.min(...valuesOf<number>(writerSchemas, "maxItems"));
  const itemSchemas = Array.from({ length: Math.min(tupleLength + 1, maxItems) }, (_, i) =>
    writerSchemas.map((constraints) => schemaAt(constraints, i)),
  );
  const incompatibilities = itemSchemas.flatMap((schemas, i) =>
    compare(schemaAt(readerSchema, i), schemas, i < tupleLength ? `[${i}]` : "[]"),
  );
  const { contains, minContains = 1, maxContains = maxItems } = readerSchema;
  const matchesContains = (schemas: unknown[]) => compare(contains, schemas).length === 0;
  const reachesMinimum = (count: unknown) => Number(count) >= Number(minContains);
  const meetsMinContains =
    writerSchemas.some(
      (constraints) =>
        constraints["contains"] !== undefined &&
        reachesMinimum(constraints["minContains"] ?? 1) &&
        matchesContains([constraints["contains"]]),
    ) ||
    ([0, ...valuesOf(writerSchemas, "minItems")].some(reachesMinimum) &&
      itemSchemas.slice(0, Number(minContains)).every(matchesContains));
  const meetsMaxContains =
    maxItems <= Number(maxContains) ||
    writerSchemas.some(
      (constraints) =>
        isEqual(constraints["contains"], contains) && Number(constraints["maxContains"]) <= Number(maxContains),
    );
  return contains === undefined || (meetsMinContains && meetsMaxContains)
    ? incompatibilities
    : [...incompatibilities, ["", describeUnprovenConstraint("contains")]];
}

function compareConditionals(
  compare: Compare,
  readerSchema: Constraints,
  writerSchemas: Alternative,
): Incompatibility[] {
  const sameCondition = writerSchemas.filter((constraints) => isEqual(constraints["if"], readerSchema["if"]));
  const isIncompatible = (branch: string) =>
    compare(readerSchema[branch], [...writerSchemas, ...valuesOf(sameCondition, branch)]).length > 0;
  return readerSchema["if"] !== undefined && ["then", "else"].some(isIncompatible)
    ? [["", describeUnprovenConstraint("if")]]
    : [];
}
