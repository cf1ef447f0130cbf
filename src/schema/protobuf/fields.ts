import { type DescField, type DescMessage, type DescOneof, isMessage, ScalarType } from "@bufbuild/protobuf";
import { isWrapperDesc, timestampFromDate } from "@bufbuild/protobuf/wkt";
import { kindOf } from "../../lib/check.ts";
import { bytesIn, classOf, isPlain } from "../../lib/cross-realm.ts";

// protobuf-es silently skips unknown properties. This module validates each value, and reports the path of a mismatch.

type Fields = Readonly<Record<string, unknown>>;

/**
 * Converts a message's fields to the form that protobuf-es accepts, returning the same object if nothing changes.
 * Oneof members can be set directly by name, a Timestamp field accepts a `Date`, and a map field accepts a `Map`.
 * Throws a `TypeError` that includes the path of the invalid value.
 */
export function fieldsOf(descriptor: DescMessage, given: Fields, path: string): Fields {
  let fields = given;
  for (const name of Object.keys(given)) {
    const value = given[name];
    if (value === undefined || value === null || name === "$typeName" || name === "$unknown") {
      continue;
    }
    const field = Object.hasOwn(descriptor.field, name) ? descriptor.field[name] : undefined;
    const group = field ? field.oneof : descriptor.oneofs.find(({ localName }) => localName === name);
    if (!field && !group) {
      throw new TypeError(`"${path}" has unknown field ${JSON.stringify(name)} for ${descriptor.typeName}`);
    }
    if (field && group) {
      const { case: other } = Object(fields[group.localName]) as { case?: string };
      if (other !== undefined) {
        throw new TypeError(`"${path}" must not set both ${other} and ${name}, which belong to the same oneof`);
      }
      fields = { ...fields, [group.localName]: { case: name, value: fieldValue(field, value, path, name) } };
      continue;
    }
    const fitted = field ? fieldValue(field, value, path, name) : chosen(group as DescOneof, value, `${path}.${name}`);
    if (fitted !== value) {
      fields = { ...fields, [name]: fitted };
    }
  }
  return fields;
}

/** Validates and converts a oneof in protobuf-es form, such as `{ case: "email", value: "…" }`. */
function chosen(group: DescOneof, given: unknown, path: string): unknown {
  const { case: name, value } = Object(given) as { case?: unknown; value?: unknown };
  if (
    name === undefined &&
    Object.values(Object(given)).every((one) => one === undefined) &&
    typeof given === "object"
  ) {
    return given;
  }
  const field = group.fields.find(({ localName }) => localName === name);
  if (!field) {
    const names = group.fields.map(({ localName }) => localName);
    throw new TypeError(`"${path}" must be { case, value }, where case is one of ${names.join(", ")}`);
  }
  if (value === undefined && field.message) {
    // A missing value stands for an empty message.
    return given;
  }
  if (value === undefined || value === null) {
    throw new TypeError(`"${path}" is missing a value for case ${field.localName}`);
  }
  const fitted = fieldValue(field, value, path, "value");
  return fitted === value ? given : { case: name, value: fitted };
}

/** Validates and converts a field's value. For performance, `path` and `name` are only concatenated when needed. */
function fieldValue(field: DescField, given: unknown, path: string, name: string): unknown {
  if (field.fieldKind === "list") {
    // Typed arrays such as Int32Array are accepted too.
    if (!Array.isArray(given) && !ArrayBuffer.isView(given)) {
      throw new TypeError(`"${path}.${name}" must be an array, not ${kindOf(given)}`);
    }
    const at = `${path}.${name}`;
    return field.message || field.scalar === ScalarType.BYTES
      ? (given as unknown[]).map((item, i) => single(field, item, at, String(i)))
      : eachScalar(field, given, at);
  }
  if (field.fieldKind === "map") {
    const isMap = !isFields(given) && classOf(given) === "Map";
    const fields = isMap ? Object.fromEntries(given as Map<string, unknown>) : given;
    if (!isFields(fields)) {
      throw new TypeError(`"${path}.${name}" must be an object or a Map, not ${kindOf(given)}`);
    }
    const at = `${path}.${name}`;
    return field.message || field.scalar === ScalarType.BYTES
      ? Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, single(field, value, at, key)]))
      : eachScalar(field, fields, at);
  }
  return single(field, given, path, name);
}

function eachScalar(field: DescField, given: object, path: string): object {
  if (!ArrayBuffer.isView(given)) {
    for (const [name, value] of Object.entries(given)) {
      single(field, value, path, name);
    }
  }
  return given;
}

/** Converts a singular value, or one element of a list or map. */
function single(field: DescField, given: unknown, path: string, name: string): unknown {
  const { message } = field;
  if (!message) {
    return field.scalar === undefined ? given : scalar(field.scalar, given, path, name);
  }
  if (field.fieldKind === "message" && !field.oneof && isWrapperDesc(message)) {
    return scalar(message.fields[0]?.scalar as ScalarType, given, path, name);
  }
  const at = `${path}.${name}`;
  if (message.typeName === "google.protobuf.Struct" && field.parent.typeName !== "google.protobuf.Value") {
    checkJson(given, at);
    return given;
  }
  if (isMessage(given, message)) {
    return given;
  }
  const isTimestamp = message.typeName === "google.protobuf.Timestamp";
  if (isTimestamp && classOf(given) === "Date") {
    if (Number.isNaN((given as Date).getTime())) {
      throw new TypeError(`"${at}" is an invalid Date`);
    }
    return timestampFromDate(given as Date);
  }
  if (!isFields(given) || isMessage(given)) {
    const date = isTimestamp ? "a Date, " : "";
    throw new TypeError(`"${at}" must be ${date}a ${message.typeName}, or an object with its fields`);
  }
  return fieldsOf(message, given, at);
}

/** Whether a value is a plain object or a class instance. */
function isFields(given: unknown): given is Fields {
  return (
    typeof given === "object" &&
    given !== null &&
    (Object.getPrototypeOf(given) === Object.prototype || classOf(given) === "Object")
  );
}

/** Rejects scalar values that protobuf-es would silently coerce. Other invalid values are rejected by protobuf-es. */
function scalar(type: ScalarType, given: unknown, path: string, name: string): unknown {
  const bytes = type === ScalarType.BYTES ? bytesIn(given) : undefined;
  if (bytes) {
    return bytes;
  }
  const isWrong =
    type === ScalarType.BOOL
      ? typeof given === "string" || typeof given === "object"
      : type === ScalarType.STRING
        ? typeof given === "object" || (typeof given === "string" && !given.isWellFormed())
        : type === ScalarType.BYTES
          ? !(Array.isArray(given) && given.every((byte) => (byte & 0xff) === byte))
          : type === ScalarType.DOUBLE && typeof given !== "number" && Number.isNaN(Number(given));
  if (isWrong) {
    const kind = typeof given === "string" && type === ScalarType.STRING ? "well-formed Unicode" : ScalarType[type];
    throw new TypeError(`"${path}.${name}" must be ${kind.toLowerCase()}, received ${kindOf(given)}`);
  }
  return given;
}

/** Checks that a Struct holds only JSON values. protobuf-es would turn a Date into `{}`, and a bigint into null. */
function checkJson(given: unknown, path: string): void {
  if (["bigint", "function", "symbol"].includes(typeof given)) {
    throw new TypeError(`"${path}" must be a JSON value, received ${typeof given}`);
  }
  if (typeof given !== "object" || given === null) {
    return;
  }
  if (!Array.isArray(given) && !isPlain(given)) {
    throw new TypeError(`"${path}" must be a JSON value, received ${classOf(given)}`);
  }
  for (const [name, value] of Object.entries(given)) {
    checkJson(value, `${path}.${name}`);
  }
}
