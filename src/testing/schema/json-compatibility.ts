import { isObject } from "../../lib/json.ts";
import { resolvePointer } from "../../lib/json-pointer.ts";
import { writeExact } from "../../schema/exact-json.ts";
import { compareUtf8, type Json, type JsonObject } from "./json.ts";

// Real brokers understand only some keywords, and reject any change to the text of the others, such as `anyOf`. They
// accept some breaking changes: they ignore the siblings of a `$ref`, a `$ref` to another `$ref`, and a `$ref` under a
// keyword that they do not understand. They also assume that an open object has only the properties that it declares.

const lowerBounds = ["minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties"];
const upperBounds = ["maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties"];
/** Constraints that a reader may drop, but not change. */
const fixedConstraints = ["pattern", "format", "multipleOf", "uniqueItems"];
// biome-ignore format: a table
const knownKeywords = new Set([
  ...lowerBounds, ...upperBounds, ...fixedConstraints,
  "type", "enum", "const", "properties", "required", "additionalProperties", "items", "$ref", "definitions", "$defs",
  "$schema", "$id", "$comment", "title", "description", "examples", "default", "deprecated", "readOnly", "writeOnly",
]);

/** One of two schemas that are compared, with the name that error messages use for it. */
export interface Side {
  readonly name: "old" | "new";
  readonly root: Json;
}

interface Incompatibility {
  readonly path: string;
  readonly problem: string;
}

/** What error messages call the two schemas. */
interface Names {
  readonly writer: string;
  readonly reader: string;
}

/**
 * Returns the reasons why real brokers think that the reader's schema rejects some of the writer's documents. Both
 * schemas come from `readExact`, because brokers distinguish `1.0` from `1`.
 */
export function findJsonIncompatibilities(writerSide: Side, readerSide: Side): Incompatibility[] {
  const names: Names = { writer: `the ${writerSide.name} schema`, reader: `the ${readerSide.name} schema` };
  const found: Incompatibility[] = [];
  const openReferences = new Set<string>();

  function report(path: string, ...problems: string[]): void {
    found.push(...problems.map((problem) => ({ path, problem })));
  }

  function compare(writer: Json, reader: Json, path: string): void {
    const references = [referenceOf(writer), referenceOf(reader)];
    if (references.every((reference) => reference === undefined)) {
      compareTargets(writer, reader, path);
      return;
    }
    const key = JSON.stringify(references);
    if (openReferences.has(key)) {
      return;
    }
    openReferences.add(key);
    const writerTarget = follow(writer, writerSide, path);
    const readerTarget = writerTarget === undefined ? undefined : follow(reader, readerSide, path);
    // A pair that cannot be resolved stays in the set, and so is reported once.
    if (writerTarget !== undefined && readerTarget !== undefined) {
      compareTargets(writerTarget, readerTarget, path);
      openReferences.delete(key);
    }
  }

  function follow(schema: Json, { name, root }: Side, path: string): Json | undefined {
    const reference = referenceOf(schema);
    if (reference === undefined) {
      return schema;
    }
    const target = /^#(\/|$)/.test(reference) ? resolvePointer(root, reference.slice(1)) : undefined;
    if (target === undefined) {
      const construct = `unsupported construct '$ref' (${reference}) in the ${name} schema`;
      report(path, `${construct}: only local references are compared`);
    }
    return target as Json | undefined;
  }

  function compareTargets(writerSchema: Json, reader: Json, path: string): void {
    if (writerSchema !== false && reader === false) {
      report(path, `${names.reader} rejects every document`);
    } else if (writerSchema !== false && isObject(reader)) {
      const writer = asObject(writerSchema);
      for (const check of [checkUnknownKeywords, checkTypes, checkValues, checkConstraints, checkRequired]) {
        report(path, ...check(writer, reader, names));
      }
      compareProperties(writer, reader, path);
      compareAdditionalProperties(writer["additionalProperties"], reader["additionalProperties"], path);
      compareItems(writer["items"], reader["items"], path);
    }
  }

  function compareProperties(writer: JsonObject, reader: JsonObject, path: string): void {
    const [written, read] = [propertiesOf(writer), propertiesOf(reader)];
    const [otherWritten, otherRead] = [writer["additionalProperties"], reader["additionalProperties"]];
    for (const [name, schema] of written) {
      const counterpart = read.get(name) ?? otherRead ?? true;
      if (counterpart === false && !read.has(name)) {
        const problem = `property '${name}' is allowed by ${names.writer} but rejected by ${names.reader}`;
        report(`${path}/properties/${name}`, `${problem} (additionalProperties: false)`);
      } else if (read.has(name) || isObject(counterpart)) {
        compare(schema, counterpart, `${path}/properties/${name}`);
      }
    }
    for (const [name, schema] of read) {
      if (!written.has(name) && isObject(otherWritten)) {
        compare(otherWritten, schema, `${path}/properties/${name}`);
      }
    }
  }

  function compareAdditionalProperties(writer: Json | undefined, reader: Json | undefined, path: string): void {
    if (writer === false || reader === undefined || reader === true) {
      return;
    }
    if (reader === false) {
      report(path, `${names.reader} closes additionalProperties, ${names.writer} allows extra properties`);
    } else if (isObject(writer)) {
      compare(writer, reader, `${path}/additionalProperties`);
    } else {
      report(path, `${names.reader} constrains additionalProperties, ${names.writer} does not`);
    }
  }

  function compareItems(writer: Json | undefined, reader: Json | undefined, path: string): void {
    if (reader === undefined) {
      return;
    }
    if (!Array.isArray(writer) && !Array.isArray(reader)) {
      compare(writer ?? true, reader, `${path}/items`);
    } else if (!isEqual(writer, reader)) {
      report(path, describeUnsupportedChange("'items' (tuple form)"));
    }
  }

  compare(writerSide.root, readerSide.root, "");
  return found;
}

function checkUnknownKeywords(writer: JsonObject, reader: JsonObject): string[] {
  const [written, read] = [new Map(Object.entries(writer)), new Map(Object.entries(reader))];
  return sorted([...written.keys(), ...read.keys()])
    .filter((keyword) => !knownKeywords.has(keyword) && !isEqual(written.get(keyword), read.get(keyword)))
    .map((keyword) => describeUnsupportedChange(`'${keyword}'`));
}

function checkTypes(writer: JsonObject, reader: JsonObject, names: Names): string[] {
  const [written, read] = [typesOf(writer), typesOf(reader)];
  if (!read) {
    return [];
  }
  if (!written) {
    return [`${names.writer} allows any type, ${names.reader} only ${formatList(read)}`];
  }
  const lost = written.filter((type) => !read.includes(type) && !(type === "integer" && read.includes("number")));
  const problem = `type ${formatList(lost)} of ${names.writer} is not accepted by ${names.reader} (${formatList(read)})`;
  return lost.length > 0 ? [problem] : [];
}

function checkValues(writer: JsonObject, reader: JsonObject, names: Names): string[] {
  const [written, read] = [writer, reader].map((schema) => valuesOf(schema)?.map(writeExact));
  if (!read) {
    return [];
  }
  if (!written) {
    return [`${names.reader} restricts values to an enum, ${names.writer} does not`];
  }
  const lost = written.filter((value) => !read.includes(value));
  const problem = `enum values ${formatList(lost)} of ${names.writer} are not accepted by ${names.reader}`;
  return lost.length > 0 ? [problem] : [];
}

/** Each bound is compared only with the same keyword, so `minimum: 1` does not imply `exclusiveMinimum: 0`. */
function checkConstraints(writer: JsonObject, reader: JsonObject, names: Names): string[] {
  const problems: string[] = [];
  for (const keyword of [...lowerBounds, ...upperBounds]) {
    const [written, read] = [numberOf(writer[keyword]), numberOf(reader[keyword])];
    if (read === undefined) {
      continue;
    }
    if (written === undefined) {
      problems.push(`'${keyword}' ${read} added by ${names.reader}`);
    } else if (lowerBounds.includes(keyword) ? written < read : written > read) {
      const [from, to] = [names.writer, names.reader].map((name) => name.replace("the ", ""));
      problems.push(`'${keyword}' tightened from ${written} (${from}) to ${read} (${to})`);
    }
  }
  for (const keyword of fixedConstraints) {
    const read = reader[keyword];
    if (read !== undefined && !isEqual(writer[keyword], read)) {
      problems.push(`'${keyword}' ${writeExact(read)} in ${names.reader} is not guaranteed by ${names.writer}`);
    }
  }
  return problems;
}

function checkRequired(writer: JsonObject, reader: JsonObject, names: Names): string[] {
  const written = stringsOf(writer["required"]);
  return stringsOf(reader["required"])
    .filter((name) => !written.includes(name))
    .map((name) => {
      const state = propertiesOf(writer).has(name) ? "optional" : "absent";
      return `field '${name}' is required by ${names.reader} but ${state} in ${names.writer}`;
    });
}

function referenceOf(schema: Json): string | undefined {
  const reference = asObject(schema)["$ref"];
  return typeof reference === "string" ? reference : undefined;
}

function propertiesOf(schema: JsonObject): Map<string, Json> {
  return new Map(Object.entries(asObject(schema["properties"])).sort(([a], [b]) => compareUtf8(a, b)));
}

/** Returns the declared types, or else the types of the allowed values. */
function typesOf(schema: JsonObject): string[] | undefined {
  const { type } = schema;
  const types = type === undefined ? valuesOf(schema)?.map(typeOf) : stringsOf([type].flat());
  return types && sorted(types);
}

function typeOf(value: Json): string {
  if (value === null || Array.isArray(value)) {
    return value === null ? "null" : "array";
  }
  if (numberOf(value) === undefined) {
    return typeof value;
  }
  return /^-?\d+$/.test(writeExact(value)) ? "integer" : "number";
}

function numberOf(value: Json | undefined): number | undefined {
  const text = writeExact(value ?? null);
  return /^-?\d/.test(text) ? Number(text) : undefined;
}

function valuesOf({ enum: values, const: value }: JsonObject): Json[] | undefined {
  return Array.isArray(values) ? values : value === undefined ? undefined : [value];
}

function describeUnsupportedChange(construct: string): string {
  return `unsupported construct ${construct} changed; use compatibility mode none`;
}

function isEqual(a: Json | undefined, b: Json | undefined): boolean {
  return a === undefined || b === undefined ? a === b : writeExact(a) === writeExact(b);
}

const asObject = (value: Json | undefined): JsonObject => (isObject(value) ? value : {});
const stringsOf = (list: Json | undefined) => (Array.isArray(list) ? list.filter((x) => typeof x === "string") : []);
const sorted = (items: readonly string[]) => [...new Set(items)].sort(compareUtf8);
const formatList = (items: readonly string[]) => `[${items.join(", ")}]`;
