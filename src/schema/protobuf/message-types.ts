// The parts of a Protobuf definition that decide whether it can read the messages of another one.

import { fromBinary } from "@bufbuild/protobuf";
import { base64Decode } from "@bufbuild/protobuf/wire";
import {
  type DescriptorProto,
  FeatureSet_MessageEncoding as Encoding,
  type EnumDescriptorProto,
  FeatureSet_EnumType as EnumType,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorSetSchema,
  FieldDescriptorProto_Label as Label,
  FeatureSet_FieldPresence as Presence,
  FieldDescriptorProto_Type as Type,
} from "@bufbuild/protobuf/wkt";

/** The fields of a message, or the values of an enum. */
export interface Numbering {
  readonly numbers: ReadonlyMap<string, number>;
  isReserved(number: number): boolean;
}

export interface ProtobufEnum extends Numbering {
  /** A closed enum, as in proto2, reads an unknown number as unset. An open one keeps the number. */
  readonly isClosed: boolean;
}

export interface ProtobufField {
  readonly name: string;
  /** A scalar type, or the full name of a message or enum. For a map, the value type. */
  readonly type: string;
  readonly kind: "scalar" | "enum" | "message" | "group";
  /** The enum that `type` names, if the definition contains it. */
  readonly enum?: ProtobufEnum | undefined;
  /** The key type of a map. */
  readonly key?: string | undefined;
  readonly oneof: unknown;
  readonly isRepeated: boolean;
  readonly isRequired: boolean;
}

export interface ProtobufMessage extends Numbering {
  /** Relative to the package. */
  readonly name: string;
  readonly fields: ReadonlyMap<number, ProtobufField>;
}

/** Message types, keyed by full name. */
export type ProtobufMessages = Map<string, ProtobufMessage>;

/** Parses a base64 FileDescriptorSet, which `protobuf()` registers by default. */
export function parseDescriptorSet(definition: string): ProtobufMessages {
  const enums = new Map<string, ProtobufEnum>();
  const declared: { file: FileDescriptorProto; fullName: string; name: string; message: DescriptorProto }[] = [];

  function collect(file: FileDescriptorProto, prefix: string, parent?: DescriptorProto): void {
    const scope = `${file.package && "."}${file.package}.${prefix}`;
    for (const descriptor of (parent ?? file).enumType) {
      enums.set(scope + descriptor.name, toProtobufEnum(file, descriptor));
    }
    for (const message of (parent?.nestedType ?? file.messageType).filter(({ options }) => !options?.mapEntry)) {
      declared.push({ file, fullName: scope + message.name, name: prefix + message.name, message });
      collect(file, `${prefix}${message.name}.`, message);
    }
  }

  for (const file of fromBinary(FileDescriptorSetSchema, base64Decode(definition)).file) {
    collect(file, "");
  }
  return new Map(
    declared.map(({ file, fullName, name, message }): [string, ProtobufMessage] => [
      fullName,
      {
        name,
        fields: new Map(message.field.map((field) => [field.number, toProtobufField(file, message, field, enums)])),
        numbers: new Map(message.field.map(({ name, number }) => [name, number])),
        isReserved: (number) => message.reservedRange.some(({ start, end }) => start <= number && number < end),
      },
    ]),
  );
}

function toProtobufEnum(
  file: FileDescriptorProto,
  { value, reservedRange, options }: EnumDescriptorProto,
): ProtobufEnum {
  const enumType = options?.features?.enumType || file.options?.features?.enumType;
  return {
    numbers: new Map(value.map(({ name, number }) => [name, number])),
    // Unlike that of a message, the range of an enum includes its end.
    isReserved: (number) => reservedRange.some(({ start, end }) => start <= number && number <= end),
    isClosed: file.syntax === "editions" ? enumType === EnumType.CLOSED : file.syntax !== "proto3",
  };
}

function toProtobufField(
  file: FileDescriptorProto,
  { nestedType }: DescriptorProto,
  field: FieldDescriptorProto,
  enums: ReadonlyMap<string, ProtobufEnum>,
): ProtobufField {
  const [key, value = field] =
    nestedType.find(({ name, options }) => options?.mapEntry && field.typeName.endsWith(`.${name}`))?.field ?? [];
  const typeNameOf = ({ type }: FieldDescriptorProto) =>
    String(Object.entries(Type).find(([, typeNumber]) => typeNumber === type)?.[0]).toLowerCase();
  const { messageEncoding, fieldPresence } = field.options?.features ?? {};
  const isDelimited =
    !key &&
    value.type === Type.MESSAGE &&
    (messageEncoding || file.options?.features?.messageEncoding) === Encoding.DELIMITED;
  return {
    name: field.name,
    type: value.typeName || typeNameOf(value),
    kind: isDelimited ? "group" : value.typeName ? (typeNameOf(value) as ProtobufField["kind"]) : "scalar",
    enum: enums.get(value.typeName),
    key: key && typeNameOf(key),
    oneof: Object.hasOwn(field, "oneofIndex") ? field.oneofIndex : undefined,
    isRepeated: field.label === Label.REPEATED && !key,
    isRequired: field.label === Label.REQUIRED || fieldPresence === Presence.LEGACY_REQUIRED,
  };
}
