import {
  create,
  type DescField,
  type DescMessage,
  type DescOneof,
  isMessage,
  type Message,
  ScalarType,
} from "@bufbuild/protobuf";
import { isWrapperDesc, FeatureSet_FieldPresence as Presence, timestampFromDate } from "@bufbuild/protobuf/wkt";
import { kindOf } from "../../lib/check.ts";
import { classOf, isPlainObject } from "../../lib/cross-realm.ts";
import { argumentError } from "../../lib/error-details.ts";
import {
  type Converter,
  checkString,
  closedEnumConverter,
  InvalidValue,
  isValidKey,
  reject,
  scalarConverter,
  textOf,
  toKey,
} from "./scalars.ts";

// protobuf-es silently skips unknown properties and coerces values. This module validates each value, and reports the
// path of a mismatch.

type Fields = Record<string, unknown>;

/** Maximum length of a key in an error message. */
const maxKeyLength = 100;

/**
 * Creates a function that converts a message or an object with its fields to a message that protobuf-es encodes
 * unchanged. Oneof members can be set directly by name, a Timestamp field accepts a `Date`, and a map field accepts a
 * `Map`. The function throws a `TypeError` that includes the path of the first invalid value.
 */
export function createPayloadConverter(descriptor: DescMessage): (payload: Fields) => Message {
  const layout = layoutOf(descriptor);
  return (payload) => {
    try {
      return convertFields(layout, payload) as Message;
    } catch (error) {
      if (!(error instanceof InvalidValue)) {
        throw error;
      }
      const path = error.keys.reverse().map((key) => `.${String(key).slice(0, maxKeyLength)}`);
      throw argumentError(`"payload${path.join("")}" ${error.problem}`);
    }
  };
}

/** The properties that a message type accepts. */
interface Layout {
  readonly descriptor: DescMessage;
  readonly properties: Map<string, Property>;
  /** Number of properties that every message has, even if they are unset. */
  readonly presetCount: number;
}

interface Property {
  readonly convert: Converter;
  readonly isPreset: boolean;
  /** For a oneof member, the name of its oneof. */
  readonly oneof: string | undefined;
}

const layouts = new WeakMap<DescMessage, Layout>();

function layoutOf(descriptor: DescMessage): Layout {
  let layout = layouts.get(descriptor);
  if (!layout) {
    const presets = Object.keys(create(descriptor));
    layout = { descriptor, properties: new Map(), presetCount: presets.filter((name) => name !== "$typeName").length };
    // Cached before it is complete, because types may be recursive.
    layouts.set(descriptor, layout);
    for (const member of [...descriptor.oneofs, ...descriptor.fields]) {
      layout.properties.set(member.localName, {
        convert: member.kind === "oneof" ? oneofConverter(member) : fieldConverter(member),
        isPreset: presets.includes(member.localName),
        oneof: member.kind === "oneof" ? undefined : member.oneof?.localName,
      });
    }
  }
  return layout;
}

/** Returns `input` itself if it is a message that needs no conversion. */
function convertFields({ descriptor, properties, presetCount }: Layout, input: Fields): Fields {
  const isInstance = input.$typeName === descriptor.typeName;
  let output: Fields | undefined = isInstance ? undefined : create(descriptor);
  let presets = 0;
  const isLiteral = isInstance || Object.getPrototypeOf(input) === Object.prototype;
  const fields = isLiteral ? input : withGetters(input, descriptor);
  // Reading properties is several times faster with for...in than with Object.keys.
  for (const name in fields) {
    // biome-ignore lint/suspicious/noPrototypeBuiltins: unlike Object.hasOwn, V8 optimizes this call away in for...in
    if (!Object.prototype.hasOwnProperty.call(fields, name) || name === "$typeName" || name === "$unknown") {
      continue;
    }
    const value = fields[name];
    if (value === undefined || value === null) {
      if (value === null) {
        output ??= copySetFields(descriptor, input);
      }
      continue;
    }
    const property = properties.get(name);
    if (!property) {
      if (isInstance) {
        // Applications annotate the messages that they receive, and then forward them.
        continue;
      }
      throw new InvalidValue(
        `has unknown field ${JSON.stringify(name.slice(0, maxKeyLength))} for ${descriptor.typeName}`,
      );
    }
    const converted = convertMember(property.convert, value, name);
    presets += property.isPreset ? 1 : 0;
    if (property.oneof !== undefined) {
      output ??= copySetFields(descriptor, input);
      const existingCase = caseOf(input[property.oneof]) ?? caseOf(output[property.oneof]);
      if (existingCase !== undefined) {
        throw new InvalidValue(`must not set both ${existingCase} and ${name}, which belong to the same oneof`);
      }
      output[property.oneof] = { case: name, value: converted };
    } else if (converted !== undefined && (!isInstance || converted !== value)) {
      output ??= copySetFields(descriptor, input);
      output[name] = converted;
    }
  }
  return output ?? (presets === presetCount ? input : copySetFields(descriptor, input));
}

/** Copies an object's own properties, and reads the fields that its class may define as getters. */
function withGetters(input: Fields, { members }: DescMessage): Fields {
  const fields = { ...input };
  for (const member of members) {
    if (member.kind === "field" && member.presence === Presence.EXPLICIT && inheritsDefault(input, member.localName)) {
      continue;
    }
    for (const name of member.kind === "oneof" ? oneofProperties(input, member) : [member.localName]) {
      fields[name] = input[name];
    }
  }
  return fields;
}

/** Whether a field of a protobufjs instance is unset. Its class, generated or not, has a static `encodeDelimited`. */
function inheritsDefault(input: Fields, name: string): boolean {
  const type = Object(input.constructor);
  const isInstance = Object.hasOwn(type, "encodeDelimited") && Object.getPrototypeOf(input) === type.prototype;
  return isInstance && !Object.hasOwn(input, name) && !hasGetter(input, name);
}

/** Lists the properties from which to read a oneof of a class instance. */
function oneofProperties(input: Fields, { localName, fields }: DescOneof): string[] {
  const selected = input[localName];
  if (caseOf(selected) !== undefined) {
    return [localName];
  }
  const names = fields.map((field) => field.localName);
  // A protobufjs instance inherits a default for every member, and a getter that returns the name of the one that is set.
  if (names.includes(selected as string)) {
    return [selected as string];
  }
  return [localName, ...(hasGetter(input, localName) ? names.filter((name) => hasGetter(input, name)) : names)];
}

function hasGetter(object: object | null, name: string): boolean {
  if (object === null) {
    return false;
  }
  const property = Object.getOwnPropertyDescriptor(object, name);
  return property ? property.get !== undefined : hasGetter(Object.getPrototypeOf(object), name);
}

/** Copies a message and resets its null and missing fields, which protobuf-es would encode as text or numbers. */
function copySetFields(descriptor: DescMessage, message: Fields): Fields {
  const entries = Object.entries(message).filter(([, value]) => value !== undefined && value !== null);
  return Object.assign(create(descriptor), Object.fromEntries(entries));
}

function caseOf(oneof: unknown): unknown {
  return (oneof as Fields | null | undefined)?.case;
}

/** Converts a field, an element or a map value, and adds `key` to the path if it is invalid. */
function convertMember(convert: Converter, input: unknown, key: string | number): unknown {
  try {
    return convert(input);
  } catch (error) {
    if (error instanceof InvalidValue) {
      error.keys.push(key);
    }
    throw error;
  }
}

/** Converts a oneof in protobuf-es form, such as `{ case: "email", value: "…" }`. Returns `undefined` if it is unset. */
function oneofConverter({ fields }: DescOneof): Converter {
  const cases = new Map(fields.map((field) => [field.localName, { field, convert: fieldConverter(field) }]));
  return (input) => {
    const { case: name, value } = input as Fields;
    if (name === undefined && isFields(input) && Object.values(input).every((member) => member === undefined)) {
      return undefined;
    }
    const selected = cases.get(name as string);
    if (!selected) {
      throw new InvalidValue(`must be { case, value }, where case is one of ${[...cases.keys()].join(", ")}`);
    }
    if (value === undefined && selected.field.message) {
      // A missing value stands for an empty message.
      return input;
    }
    if (value === undefined || value === null) {
      throw new InvalidValue(`is missing a value for case ${name}`);
    }
    const converted = convertMember(selected.convert, value, "value");
    return converted === value ? input : { case: name, value: converted };
  };
}

function fieldConverter(field: DescField): Converter {
  const convert = singularConverter(field);
  switch (field.fieldKind) {
    case "list":
      return (input) => convertList(convert, input);
    case "map":
      return (input) => convertMap(field.mapKey, convert, input);
    default:
      return convert;
  }
}

function convertList(convert: Converter, input: unknown): unknown {
  // Typed arrays such as Int32Array are accepted too.
  if (!Array.isArray(input) && !(ArrayBuffer.isView(input) && "length" in input)) {
    throw new InvalidValue(`must be an array, not ${kindOf(input)}`);
  }
  const items = input as readonly unknown[];
  let copy: unknown[] | undefined;
  for (let i = 0; i < items.length; i++) {
    const item = items[i];
    const converted = convertMember(convert, item, i);
    if (converted !== item && !Number.isNaN(item)) {
      copy ??= Array.from(items);
      copy[i] = converted;
    }
  }
  return copy ?? items;
}

function convertMap(keyType: ScalarType, convert: Converter, input: unknown): unknown {
  if (!isFields(input) && classOf(input) !== "Map") {
    throw new InvalidValue(`must be an object or a Map, not ${kindOf(input)}`);
  }
  const map = isFields(input) ? input : convertKeys(keyType, input as Map<unknown, unknown>);
  let copy: Fields | undefined;
  for (const key of Object.keys(map)) {
    if (!isValidKey(keyType, key)) {
      return convertMap(keyType, convert, convertKeys(keyType, Object.entries(map)));
    }
    const value = map[key];
    const converted = convertMember(convert, value, key);
    if (converted !== value && !Number.isNaN(value)) {
      copy ??= { ...map };
      copy[key] = converted;
    }
  }
  return copy ?? map;
}

function convertKeys(keyType: ScalarType, entries: Iterable<[unknown, unknown]>): Fields {
  const object: Fields = Object.create(null);
  for (const [key, value] of entries) {
    const name = toKey(keyType, key);
    if (name === undefined || !isValidKey(keyType, name)) {
      throw invalidKey(keyType, key);
    }
    if (name in object) {
      throw new InvalidValue(`has duplicate key ${JSON.stringify(name.slice(0, maxKeyLength))}`);
    }
    object[name] = value;
  }
  return object;
}

function invalidKey(type: ScalarType, key: unknown): InvalidValue {
  const received = typeof key === "string" ? JSON.stringify(key.slice(0, maxKeyLength)) : kindOf(key);
  return new InvalidValue(`must have valid ${ScalarType[type].toLowerCase()} keys, received ${received}`);
}

/** Converts a singular value, or one element of a list or map. */
function singularConverter(field: DescField): Converter {
  const { message } = field;
  if (!message) {
    return field.fieldKind === "enum" && !field.enum.open
      ? closedEnumConverter(field.enum)
      : scalarConverter(field.scalar ?? ScalarType.INT32);
  }
  if (field.fieldKind === "message" && !field.oneof && isWrapperDesc(message)) {
    return scalarConverter(message.fields[0]?.scalar as ScalarType);
  }
  if (message.typeName === "google.protobuf.Struct" && field.parent.typeName !== "google.protobuf.Value") {
    return (input) => (isFields(input) ? checkJson(input) : reject("a JSON object", input));
  }
  return messageConverter(message);
}

function messageConverter(descriptor: DescMessage): Converter {
  const layout = layoutOf(descriptor);
  const { typeName } = descriptor;
  const isTimestamp = typeName === "google.protobuf.Timestamp";
  return (input) => {
    if ((input as Fields | null | undefined)?.$typeName === typeName || (isFields(input) && !isMessage(input))) {
      return convertFields(layout, input as Fields);
    }
    if (!isTimestamp || classOf(input) !== "Date") {
      throw new InvalidValue(`must be ${isTimestamp ? "a Date, " : ""}a ${typeName}, or an object with its fields`);
    }
    if (Number.isNaN((input as Date).getTime())) {
      throw new InvalidValue("is an invalid Date");
    }
    return timestampFromDate(input as Date);
  };
}

/** Whether a value is a plain object or a class instance. */
function isFields(input: unknown): input is Fields {
  return (
    typeof input === "object" &&
    input !== null &&
    (Object.getPrototypeOf(input) === Object.prototype || classOf(input) === "Object")
  );
}

/** Checks that a Struct holds only JSON values. protobuf-es would turn a Date into `{}`. */
function checkJson(input: unknown): unknown {
  if (input === null || input === undefined || typeof input === "number" || typeof input === "boolean") {
    // protobuf-es sends an `undefined` item as a Value without a kind, which other libraries reject.
    return input ?? null;
  }
  if (typeof input === "string") {
    return checkString(input);
  }
  if (Array.isArray(input)) {
    return convertList(checkJson, input);
  }
  if (!isPlainObject(input) && !isDataInstance(input)) {
    throw new InvalidValue(
      `must be a JSON value, received ${typeof input === "object" ? classOf(input) : typeof input}`,
    );
  }
  // As in JSON, an `undefined` member is absent. As `null`, it could mean "clear this value".
  const members = Object.values(input).includes(undefined)
    ? Object.fromEntries(Object.entries(input).filter(([, value]) => value !== undefined))
    : input;
  return convertMap(ScalarType.STRING, checkJson, members);
}

/** Whether the content of a class instance is its own properties, unlike that of a `Long` or a decimal. */
function isDataInstance(input: unknown): boolean {
  return isFields(input) && !("toJSON" in input) && textOf(input) === undefined && Object.keys(input).length > 0;
}
