// Compatibility checks for the JSON Schema keywords that have no subschemas: types, enums and limits.

import { sameDefinition } from "../definitions.ts";
import { type Constraints, type Form, matches, valuesOf } from "./evolution-schema.ts";

const allTypes: readonly string[] = ["null", "boolean", "number", "string", "array", "object"];

export const isEqual = (a: unknown, b: unknown): boolean =>
  a === b || (typeof a === "object" && typeof b === "object" && sameDefinition(JSON.stringify(a), JSON.stringify(b)));

export function typeOf(value: unknown): string {
  return value === null ? "null" : Array.isArray(value) ? "array" : Number.isInteger(value) ? "integer" : typeof value;
}

export function allows(form: Form, type: string): boolean {
  return valuesOf(form, "type").every((types) =>
    [types].flat().some((one) => one === type || (one === "number" && type === "integer")),
  );
}

export function typesOf(form: Form): string[] {
  const isWhole = !allows(form, "number") || valuesOf(form, "multipleOf").some(Number.isInteger);
  const types = [valuesOf<string[]>(form, "type")[0] ?? allTypes].flat();
  return types.map((type) => (type === "number" && isWhole ? "integer" : type)).filter((type) => allows(form, type));
}

export function named(form: Form): string {
  return valuesOf(form, "type").length === 0 ? "anything" : typesOf(form).join(" or ");
}

/** Returns the values that the `enum` keywords of a schema alternative allow, or `undefined` if it has no `enum`. */
export function listOf(form: Form): unknown[] | undefined {
  const [first, ...others] = valuesOf<unknown[]>(form, "enum");
  return first?.filter(
    (value) => allows(form, typeOf(value)) && others.every((list) => list.some((one) => isEqual(one, value))),
  );
}

/** Builds constraints that match only `value`, using every keyword that applies to it. */
export function exactly(value: unknown): Constraints {
  const type = typeOf(value);
  const parts = Object.entries(typeof value === "object" ? (value ?? {}) : {});
  const size = typeof value === "string" ? [...value].length : typeof value === "number" ? value : parts.length;
  const [least, most] = limitsOf[type] ?? [];
  return {
    enum: [value],
    ...(least && most && { [least]: size, [most]: size, multipleOf: size }),
    properties: Object.fromEntries(parts.map(([name, part]) => [name, { const: part }])),
    required: parts.map(([name]) => name),
    additionalProperties: false,
    prefixItems: parts.map(([, part]) => ({ const: part })),
    items: false,
  };
}

const limitsOf: Readonly<Record<string, readonly string[]>> = {
  number: ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  integer: ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  string: ["minLength", "maxLength"],
  array: ["minItems", "maxItems"],
  object: ["minProperties", "maxProperties"],
};

/** Derives the size limits that other keywords imply, such as `maxItems` from `items: false`. */
function implied(form: Form): Form {
  const closed = form.map(({ items, prefixItems = [], additionalProperties, patternProperties, properties = {} }) => ({
    ...(items === false && { maxItems: prefixItems.length }),
    ...(additionalProperties === false && !patternProperties && { maxProperties: Object.keys(properties).length }),
  }));
  return [...closed, { minLength: 0, minItems: 0, minProperties: new Set(valuesOf(form, "required").flat()).size }];
}

function limitFaults(reading: Constraints, writing: Form, type: string): string[] {
  // Upper limits are negated, so that a larger value is always stricter.
  const boundsOf = (form: Form) =>
    (limitsOf[type] ?? []).flatMap((keyword) =>
      valuesOf(form, keyword)
        .filter((limit) => typeof limit === "number")
        .map((limit) => {
          const sign = /min/i.test(keyword) ? 1 : -1;
          const isOpen = keyword.startsWith("exclusive");
          const whole = isOpen ? Math.floor(sign * limit) + 1 : Math.ceil(sign * limit);
          return {
            keyword,
            limit,
            sign,
            ...(type === "number" ? { from: sign * limit, isOpen } : { from: whole, isOpen: false }),
          };
        }),
    );
  return boundsOf([reading]).flatMap((wanted) => {
    const [known] = boundsOf([...writing, ...implied(writing)])
      .filter(({ sign }) => sign === wanted.sign)
      .sort((a, b) => b.from - a.from || Number(b.isOpen) - Number(a.isOpen));
    const fits =
      known && (known.from > wanted.from || (known.from === wanted.from && (known.isOpen || !wanted.isOpen)));
    const written = known ? `${known.keyword} ${known.limit}` : `no ${wanted.keyword}`;
    return fits ? [] : [`written with ${written}, read with ${wanted.keyword} ${wanted.limit}`];
  });
}

export const unknownRule = (keyword: string): string =>
  `the reader has a "${keyword}" constraint that the writer may not satisfy`;

/** Lists the reasons why the reader's constraints may reject a value of the given type that the writer allows. */
export function valueFaults(reading: Constraints, writing: Form, type: string): string[] {
  const known = listOf(writing) ?? (type === "null" ? [null] : type === "boolean" ? [true, false] : undefined);
  const { enum: readable, pattern, multipleOf } = reading;
  // Round the quotient, because 0.3 / 0.1 is not exactly an integer in floating point.
  const isMultiple = (step: number) => Number.isInteger(Number((step / Number(multipleOf)).toPrecision(15)));
  const holds = {
    pattern: type !== "string" || known?.every((text) => matches(String(pattern), String(text))),
    format: type !== "string",
    multipleOf:
      type === "integer"
        ? [1, ...valuesOf<number>(writing, "multipleOf")].some(isMultiple)
        : type !== "number" || valuesOf<number>(writing, "multipleOf").some(isMultiple),
    uniqueItems: type !== "array" || limitFaults({ maxItems: 1 }, writing, type).length === 0,
    not: false,
  };
  const isListed = !readable || known?.every((value) => readable.some((one) => isEqual(one, value)));
  return [
    ...(isListed
      ? []
      : [
          `the writer allows any value, but the reader requires ${readable.map((one) => JSON.stringify(one)).join(" or ")}`,
        ]),
    ...limitFaults(reading, writing, type),
    ...Object.entries(holds)
      .filter(
        ([keyword, does]) =>
          reading[keyword] && !does && !writing.some((one) => isEqual(one[keyword], reading[keyword])),
      )
      .map(([keyword]) => unknownRule(keyword)),
  ];
}
