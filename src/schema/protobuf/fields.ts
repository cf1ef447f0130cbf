import { type DescField, type DescMessage, type DescOneof, isMessage, ScalarType } from "@bufbuild/protobuf";
import { isWrapperDesc, timestampFromDate } from "@bufbuild/protobuf/wkt";
import { kindOf } from "../../lib/check.ts";
import { asBytes, classOf, isPlainObject } from "../../lib/cross-realm.ts";

// protobuf-es silently skips unknown properties. This module validates each value, and reports the path of a mismatch.

type Fields = Readonly<Record<string, unknown>>;

/**
 * Converts a message's fields to the form that protobuf-es accepts, returning the same object if nothing changes.
 * Oneof members can be set directly by name, a Timestamp field accepts a `Date`, and a map field accepts a `Map`.
 * Throws a `TypeError` that includes the path of the invalid value.
 */
export function convertFields(descriptor: DescMessage, input: Fields, path: string): Fields {
  let fields = input;
  for (const name of Object.keys(input)) {
    const value = input[name];
    if (value === undefined || value === null || name === "$typeName" || name === "$unknown") {
      continue;
    }
    const field = Object.hasOwn(descriptor.field, name) ? descriptor.field[name] : undefined;
    const oneof = field ? field.oneof : descriptor.oneofs.find(({ localName }) => localName === name);
    if (!field && !oneof) {
      throw new TypeError(`"${path}" has unknown field ${JSON.stringify(name)} for ${descriptor.typeName}`);
    }
    if (field && oneof) {
      const { case: existingCase } = Object(fields[oneof.localName]) as { case?: string };
      if (existingCase !== undefined) {
        throw new TypeError(`"${path}" must not set both ${existingCase} and ${name}, which belong to the same oneof`);
      }
      fields = { ...fields, [oneof.localName]: { case: name, value: convertField(field, value, path, name) } };
      continue;
    }
    const converted = field
      ? convertField(field, value, path, name)
      : convertOneof(oneof as DescOneof, value, `${path}.${name}`);
    if (converted !== value) {
      fields = { ...fields, [name]: converted };
    }
  }
  return fields;
}

/** Validates and converts a oneof in protobuf-es form, such as `{ case: "email", value: "…" }`. */
function convertOneof(oneof: DescOneof, input: unknown, path: string): unknown {
  const { case: name, value } = Object(input) as { case?: unknown; value?: unknown };
  if (
    name === undefined &&
    Object.values(Object(input)).every((member) => member === undefined) &&
    typeof input === "object"
  ) {
    return input;
  }
  const field = oneof.fields.find(({ localName }) => localName === name);
  if (!field) {
    const names = oneof.fields.map(({ localName }) => localName);
    throw new TypeError(`"${path}" must be { case, value }, where case is one of ${names.join(", ")}`);
  }
  if (value === undefined && field.message) {
    // A missing value stands for an empty message.
    return input;
  }
  if (value === undefined || value === null) {
    throw new TypeError(`"${path}" is missing a value for case ${field.localName}`);
  }
  const converted = convertField(field, value, path, "value");
  return converted === value ? input : { case: name, value: converted };
}

/** Validates and converts a field's value. For performance, `path` and `name` are only concatenated when needed. */
function convertField(field: DescField, input: unknown, path: string, name: string): unknown {
  if (field.fieldKind === "list") {
    // Typed arrays such as Int32Array are accepted too.
    if (!Array.isArray(input) && !ArrayBuffer.isView(input)) {
      throw new TypeError(`"${path}.${name}" must be an array, not ${kindOf(input)}`);
    }
    const fieldPath = `${path}.${name}`;
    return field.message || field.scalar === ScalarType.BYTES
      ? (input as unknown[]).map((item, i) => convertSingular(field, item, fieldPath, String(i)))
      : checkScalars(field, input, fieldPath);
  }
  if (field.fieldKind === "map") {
    const isMap = !isFields(input) && classOf(input) === "Map";
    const fields = isMap ? Object.fromEntries(input as Map<string, unknown>) : input;
    if (!isFields(fields)) {
      throw new TypeError(`"${path}.${name}" must be an object or a Map, not ${kindOf(input)}`);
    }
    const fieldPath = `${path}.${name}`;
    return field.message || field.scalar === ScalarType.BYTES
      ? Object.fromEntries(
          Object.entries(fields).map(([key, value]) => [key, convertSingular(field, value, fieldPath, key)]),
        )
      : checkScalars(field, fields, fieldPath);
  }
  return convertSingular(field, input, path, name);
}

function checkScalars(field: DescField, input: object, path: string): object {
  if (!ArrayBuffer.isView(input)) {
    for (const [name, value] of Object.entries(input)) {
      convertSingular(field, value, path, name);
    }
  }
  return input;
}

/** Converts a singular value, or one element of a list or map. */
function convertSingular(field: DescField, input: unknown, path: string, name: string): unknown {
  const { message } = field;
  if (!message) {
    return field.scalar === undefined ? input : convertScalar(field.scalar, input, path, name);
  }
  if (field.fieldKind === "message" && !field.oneof && isWrapperDesc(message)) {
    return convertScalar(message.fields[0]?.scalar as ScalarType, input, path, name);
  }
  const fieldPath = `${path}.${name}`;
  if (message.typeName === "google.protobuf.Struct" && field.parent.typeName !== "google.protobuf.Value") {
    checkJson(input, fieldPath);
    return input;
  }
  if (isMessage(input, message)) {
    return input;
  }
  const isTimestamp = message.typeName === "google.protobuf.Timestamp";
  if (isTimestamp && classOf(input) === "Date") {
    if (Number.isNaN((input as Date).getTime())) {
      throw new TypeError(`"${fieldPath}" is an invalid Date`);
    }
    return timestampFromDate(input as Date);
  }
  if (!isFields(input) || isMessage(input)) {
    const dateHint = isTimestamp ? "a Date, " : "";
    throw new TypeError(`"${fieldPath}" must be ${dateHint}a ${message.typeName}, or an object with its fields`);
  }
  return convertFields(message, input, fieldPath);
}

/** Whether a value is a plain object or a class instance. */
function isFields(input: unknown): input is Fields {
  return (
    typeof input === "object" &&
    input !== null &&
    (Object.getPrototypeOf(input) === Object.prototype || classOf(input) === "Object")
  );
}

/** Rejects scalar values that protobuf-es would silently coerce. Other invalid values are rejected by protobuf-es. */
function convertScalar(type: ScalarType, input: unknown, path: string, name: string): unknown {
  const bytes = type === ScalarType.BYTES ? asBytes(input) : undefined;
  if (bytes) {
    return bytes;
  }
  const isInvalid =
    type === ScalarType.BOOL
      ? typeof input === "string" || typeof input === "object"
      : type === ScalarType.STRING
        ? typeof input === "object" || (typeof input === "string" && !input.isWellFormed())
        : type === ScalarType.BYTES
          ? !(Array.isArray(input) && input.every((byte) => (byte & 0xff) === byte))
          : type === ScalarType.DOUBLE && typeof input !== "number" && Number.isNaN(Number(input));
  if (isInvalid) {
    const kind = typeof input === "string" && type === ScalarType.STRING ? "well-formed Unicode" : ScalarType[type];
    throw new TypeError(`"${path}.${name}" must be ${kind.toLowerCase()}, received ${kindOf(input)}`);
  }
  return input;
}

/** Checks that a Struct holds only JSON values. protobuf-es would turn a Date into `{}`, and a bigint into null. */
function checkJson(input: unknown, path: string): void {
  if (["bigint", "function", "symbol"].includes(typeof input)) {
    throw new TypeError(`"${path}" must be a JSON value, received ${typeof input}`);
  }
  if (typeof input !== "object" || input === null) {
    return;
  }
  if (!Array.isArray(input) && !isPlainObject(input)) {
    throw new TypeError(`"${path}" must be a JSON value, received ${classOf(input)}`);
  }
  for (const [name, value] of Object.entries(input)) {
    checkJson(value, `${path}.${name}`);
  }
}
