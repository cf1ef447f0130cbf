import { fromBinary } from "@bufbuild/protobuf";
import { base64Decode } from "@bufbuild/protobuf/wire";
import {
  type DescriptorProto,
  FeatureSet_MessageEncoding as Encoding,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorSetSchema,
  FieldDescriptorProto_Label as Label,
  FeatureSet_FieldPresence as Presence,
  FieldDescriptorProto_Type as Type,
} from "@bufbuild/protobuf/wkt";

export interface ProtobufField {
  readonly name: string;
  /** A scalar type, or the full name of a message or enum. For a map, the value type. */
  readonly type: string;
  readonly kind: "scalar" | "enum" | "message" | "group";
  /** The key type of a map. */
  readonly key?: string | undefined;
  readonly oneof: unknown;
  readonly isRepeated: boolean;
  readonly isRequired: boolean;
}

/** Message types, keyed by full name. `name` is relative to the package, and `fields` is keyed by field number. */
export type ProtobufMessages = Map<string, { name: string; fields: Map<number, ProtobufField> }>;

/** Groups of wire-compatible types. */
const alike = [/^(u?int\d+|bool|enum)$/, /^sint/, /^(string|bytes)$/, /fixed32$/, /fixed64$/];
const isAlike = (a = "", b = "") => a === b || alike.some((types) => types.test(a) && types.test(b));
const wireOf = ({ kind, type }: ProtobufField) => (kind === "scalar" ? type : kind);
const shortName = ({ type }: ProtobufField) => type.slice(type.lastIndexOf(".") + 1);

function shown(field: ProtobufField): string {
  const { key, isRepeated, kind } = field;
  return `${key ? `map from ${key} to ` : isRepeated ? "repeated " : ""}${kind === "group" ? "delimited " : ""}${shortName(field)}`;
}

/** Returns the key and value fields of a map, or fields 1 and 2 of the element type of a repeated message field. */
function entryFields(field: ProtobufField, messages: ProtobufMessages): (ProtobufField | undefined)[] {
  if (field.key) {
    const value = { ...field, key: undefined, isRepeated: false };
    return [{ ...value, type: field.key, kind: "scalar" }, value];
  }
  const entry = field.isRepeated && field.kind === "message" ? messages.get(field.type)?.fields : undefined;
  return [entry?.get(1), entry?.get(2)];
}

/** Lists the incompatibilities between a reader's and a writer's Protobuf message types. */
export function messageFaults(readable: ProtobufMessages, written: ProtobufMessages): string[] {
  const pairs = new Set<string>();
  for (const [full, { name }] of written) {
    // The package name is not on the wire, and may have changed.
    const read = readable.has(full)
      ? full
      : [...readable].find(([other, one]) => one.name === name && !written.has(other))?.[0];
    if (read) {
      pairs.add(`${read} ${full}`);
    }
  }
  const names = (all: ProtobufMessages) => [...all.values()].map(({ name }) => name).join(" or ");
  const faults = pairs.size === 0 ? [`written as ${names(written)}, read as ${names(readable)}`] : [];

  /**
   * Compares a map with a list of messages. On the wire, a map entry has the key as field 1 and the value as field 2.
   */
  function fitsAsEntries(reading: ProtobufField, writing: ProtobufField): boolean {
    const [readKey, readValue] = entryFields(reading, readable);
    const [writtenKey, writtenValue] = entryFields(writing, written);
    const isEntries = readKey && readValue && writtenKey && writtenValue;
    return isEntries ? fits(readKey, writtenKey) && fits(readValue, writtenValue) : false;
  }

  function fits(reading: ProtobufField, writing: ProtobufField): boolean {
    if (Boolean(reading.key) !== Boolean(writing.key)) {
      return fitsAsEntries(reading, writing);
    }
    if (readable.has(reading.type) && written.has(writing.type)) {
      pairs.add(`${reading.type} ${writing.type}`);
    } else if (reading.kind === "message" && writing.kind === "message") {
      // If a type comes from an unavailable import, only its name can be compared.
      const [a, b] = [reading.type, writing.type].map((type) => `.${type.replace(/^\./, "")}`) as [string, string];
      if (!a.endsWith(b) && !b.endsWith(a)) {
        return false;
      }
    }
    // A singular field can be read as a repeated one.
    return (
      isAlike(wireOf(reading), wireOf(writing)) &&
      isAlike(reading.key, writing.key) &&
      (reading.isRepeated || !writing.isRepeated)
    );
  }

  // The loop also visits the pairs that `fits` adds for nested messages.
  for (const pair of pairs) {
    const [read = "", full = ""] = pair.split(" ");
    const { name, fields } = written.get(full) ?? {};
    const known = [...(readable.get(read)?.fields ?? [])];
    for (const [number, reading] of known) {
      const writing = fields?.get(number);
      const add = (words: string) => faults.push(`${name}, field ${number}: ${words}`);
      if (writing && !fits(reading, writing)) {
        const [was, is] =
          shown(writing) === shown(reading) ? [writing.type, reading.type] : [shown(writing), shown(reading)];
        add(`written as ${was}, read as ${is}`);
      }
      // A changed name usually means that the field number was reused.
      if (writing && writing.name !== reading.name) {
        add(`written as "${writing.name}", read as "${reading.name}"`);
      }
      if (reading.isRequired && !writing?.isRequired) {
        add("required by the reader, but may be missing");
      }
      const isApart = (other?: ProtobufField) =>
        writing && other && (other.oneof === undefined || other.oneof !== writing.oneof);
      const [rival] =
        known.find(
          ([other, { oneof }]) =>
            other < number && oneof !== undefined && oneof === reading.oneof && isApart(fields?.get(other)),
        ) ?? [];
      if (rival) {
        add(`may be set together with field ${rival}, but the reader's oneof keeps only one of them`);
      }
    }
  }
  return faults;
}

export const isDescriptorSet = (definition: string): boolean => /^[\w+/\s]+=*\s*$/.test(definition);

/** Parses a base64 FileDescriptorSet, which `protobuf()` registers by default. */
export function describedMessages(definition: string): ProtobufMessages {
  const messages: ProtobufMessages = new Map();
  function add(file: FileDescriptorProto, outer: string, message: DescriptorProto): void {
    const name = outer + message.name;
    const fields = new Map(message.field.map((field) => [field.number, fieldOf(file, message, field)]));
    messages.set(`${file.package && "."}${file.package}.${name}`, { name, fields });
    for (const inner of message.nestedType.filter(({ options }) => !options?.mapEntry)) {
      add(file, `${name}.`, inner);
    }
  }
  for (const file of fromBinary(FileDescriptorSetSchema, base64Decode(definition)).file) {
    for (const message of file.messageType) {
      add(file, "", message);
    }
  }
  return messages;
}

function fieldOf(
  file: FileDescriptorProto,
  { nestedType }: DescriptorProto,
  field: FieldDescriptorProto,
): ProtobufField {
  const [key, value = field] =
    nestedType.find(({ name, options }) => options?.mapEntry && field.typeName.endsWith(`.${name}`))?.field ?? [];
  const wire = ({ type }: FieldDescriptorProto) =>
    String(Object.entries(Type).find(([, one]) => one === type)?.[0]).toLowerCase();
  const { messageEncoding, fieldPresence } = field.options?.features ?? {};
  const isDelimited =
    !key &&
    value.type === Type.MESSAGE &&
    (messageEncoding || file.options?.features?.messageEncoding) === Encoding.DELIMITED;
  return {
    name: field.name,
    type: value.typeName || wire(value),
    kind: isDelimited ? "group" : value.typeName ? (wire(value) as ProtobufField["kind"]) : "scalar",
    key: key && wire(key),
    oneof: Object.hasOwn(field, "oneofIndex") ? field.oneofIndex : undefined,
    isRepeated: field.label === Label.REPEATED && !key,
    isRequired: field.label === Label.REQUIRED || fieldPresence === Presence.LEGACY_REQUIRED,
  };
}
