// Compatibility checks for the JSON Schema keywords that have no subschemas: types, enums and limits.

import { isSameDefinition } from "../definitions.ts";
import { type Alternative, type Constraints, matches, valuesOf } from "./evolution-schema.ts";

const allTypes: readonly string[] = ["null", "boolean", "number", "string", "array", "object"];

export const isEqual = (a: unknown, b: unknown): boolean =>
  a === b || (typeof a === "object" && typeof b === "object" && isSameDefinition(JSON.stringify(a), JSON.stringify(b)));

export function typeOf(value: unknown): string {
  return value === null ? "null" : Array.isArray(value) ? "array" : Number.isInteger(value) ? "integer" : typeof value;
}

export function allowsType(alternative: Alternative, type: string): boolean {
  return valuesOf(alternative, "type").every((types) =>
    [types].flat().some((allowed) => allowed === type || (allowed === "number" && type === "integer")),
  );
}

export function typesOf(alternative: Alternative): string[] {
  const isInteger = !allowsType(alternative, "number") || valuesOf(alternative, "multipleOf").some(Number.isInteger);
  const types = [valuesOf<string[]>(alternative, "type")[0] ?? allTypes].flat();
  return types
    .map((type) => (type === "number" && isInteger ? "integer" : type))
    .filter((type) => allowsType(alternative, type));
}

export function describeTypes(alternative: Alternative): string {
  return valuesOf(alternative, "type").length === 0 ? "anything" : typesOf(alternative).join(" or ");
}

/** Returns the values that the `enum` keywords of a schema alternative allow, or `undefined` if it has no `enum`. */
export function enumValuesOf(alternative: Alternative): unknown[] | undefined {
  const [first, ...rest] = valuesOf<unknown[]>(alternative, "enum");
  return first?.filter(
    (value) =>
      allowsType(alternative, typeOf(value)) && rest.every((list) => list.some((item) => isEqual(item, value))),
  );
}

/** Builds constraints that match only `value`, using every keyword that applies to it. */
export function constraintsForValue(value: unknown): Constraints {
  const type = typeOf(value);
  const parts = Object.entries(typeof value === "object" ? (value ?? {}) : {});
  const size = typeof value === "string" ? [...value].length : typeof value === "number" ? value : parts.length;
  const [minKeyword, maxKeyword] = limitKeywords[type] ?? [];
  return {
    enum: [value],
    ...(minKeyword && maxKeyword && { [minKeyword]: size, [maxKeyword]: size, multipleOf: size }),
    properties: Object.fromEntries(parts.map(([name, part]) => [name, { const: part }])),
    required: parts.map(([name]) => name),
    additionalProperties: false,
    prefixItems: parts.map(([, part]) => ({ const: part })),
    items: false,
  };
}

const limitKeywords: Readonly<Record<string, readonly string[]>> = {
  number: ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  integer: ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  string: ["minLength", "maxLength"],
  array: ["minItems", "maxItems"],
  object: ["minProperties", "maxProperties"],
};

/** Derives the size limits that other keywords imply, such as `maxItems` from `items: false`. */
function deriveImpliedLimits(alternative: Alternative): Alternative {
  const upperLimits = alternative.map(
    ({ items, prefixItems = [], additionalProperties, patternProperties, properties = {} }) => ({
      ...(items === false && { maxItems: prefixItems.length }),
      ...(additionalProperties === false && !patternProperties && { maxProperties: Object.keys(properties).length }),
    }),
  );
  return [
    ...upperLimits,
    { minLength: 0, minItems: 0, minProperties: new Set(valuesOf(alternative, "required").flat()).size },
  ];
}

function compareLimits(reader: Constraints, writer: Alternative, type: string): string[] {
  // Upper limits are negated, so that a larger value is always stricter.
  const boundsOf = (alternative: Alternative) =>
    (limitKeywords[type] ?? []).flatMap((keyword) =>
      valuesOf(alternative, keyword)
        .filter((limit) => typeof limit === "number")
        .map((limit) => {
          const sign = /min/i.test(keyword) ? 1 : -1;
          const isOpen = keyword.startsWith("exclusive");
          const integerBound = isOpen ? Math.floor(sign * limit) + 1 : Math.ceil(sign * limit);
          return {
            keyword,
            limit,
            sign,
            ...(type === "number" ? { from: sign * limit, isOpen } : { from: integerBound, isOpen: false }),
          };
        }),
    );
  return boundsOf([reader]).flatMap((readerBound) => {
    const [writerBound] = boundsOf([...writer, ...deriveImpliedLimits(writer)])
      .filter(({ sign }) => sign === readerBound.sign)
      .sort((a, b) => b.from - a.from || Number(b.isOpen) - Number(a.isOpen));
    const isCompatible =
      writerBound &&
      (writerBound.from > readerBound.from ||
        (writerBound.from === readerBound.from && (writerBound.isOpen || !readerBound.isOpen)));
    const writerLimit = writerBound ? `${writerBound.keyword} ${writerBound.limit}` : `no ${readerBound.keyword}`;
    return isCompatible ? [] : [`written with ${writerLimit}, read with ${readerBound.keyword} ${readerBound.limit}`];
  });
}

export const describeUnprovenConstraint = (keyword: string): string =>
  `the reader has a "${keyword}" constraint that the writer may not satisfy`;

/** Lists the reasons why the reader's constraints may reject a value of the given type that the writer allows. */
export function compareValueConstraints(reader: Constraints, writer: Alternative, type: string): string[] {
  const writerValues =
    enumValuesOf(writer) ?? (type === "null" ? [null] : type === "boolean" ? [true, false] : undefined);
  const { enum: readerValues, pattern, multipleOf } = reader;
  // Round the quotient, because 0.3 / 0.1 is not exactly an integer in floating point.
  const isMultiple = (step: number) => Number.isInteger(Number((step / Number(multipleOf)).toPrecision(15)));
  const satisfiedByKeyword = {
    pattern: type !== "string" || writerValues?.every((text) => matches(String(pattern), String(text))),
    format: type !== "string",
    multipleOf:
      type === "integer"
        ? [1, ...valuesOf<number>(writer, "multipleOf")].some(isMultiple)
        : type !== "number" || valuesOf<number>(writer, "multipleOf").some(isMultiple),
    uniqueItems: type !== "array" || compareLimits({ maxItems: 1 }, writer, type).length === 0,
    not: false,
  };
  const isListed = !readerValues || writerValues?.every((value) => readerValues.some((item) => isEqual(item, value)));
  return [
    ...(isListed
      ? []
      : [
          `the writer allows any value, but the reader requires ${readerValues.map((item) => JSON.stringify(item)).join(" or ")}`,
        ]),
    ...compareLimits(reader, writer, type),
    ...Object.entries(satisfiedByKeyword)
      .filter(
        ([keyword, isSatisfied]) =>
          reader[keyword] &&
          !isSatisfied &&
          !writer.some((constraints) => isEqual(constraints[keyword], reader[keyword])),
      )
      .map(([keyword]) => describeUnprovenConstraint(keyword)),
  ];
}
