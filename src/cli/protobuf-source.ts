import { create, fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { base64Encode } from "@bufbuild/protobuf/wire";
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
} from "@bufbuild/protobuf/wkt";
import protobufjs from "protobufjs";

/**
 * Parses a .proto file into descriptors, with imported files first. Uses `protobufjs`, because protobuf-es has no
 * parser. Every file is converted to edition 2023, with explicit encoding features on each field. This module is loaded
 * lazily, so that users of descriptor sets do not need `protobufjs`.
 *
 * @param allowsMissingImports Whether to describe the type of an unavailable import by its name, instead of throwing.
 */
export function parseProto(
  text: string,
  read: (name: string) => string | undefined = () => undefined,
  allowsMissingImports: boolean = false,
): FileDescriptorProto[] {
  const root = new protobufjs.Root();
  const seen = new Set<string>();
  const files: (() => JsonObject)[] = [];

  function add(file: string, source: string): void {
    // Parse the file in isolation to determine which types it declares, because several files can share a package.
    const { root: isolatedRoot, imports = [], package: name = "" } = protobufjs.parse(source, { keepCase: true });
    for (const importPath of imports) {
      if (!seen.has(importPath)) {
        seen.add(importPath);
        const wellKnown = protobufjs.common.get(importPath);
        if (wellKnown) {
          root.addJSON(wellKnown.nested ?? {});
        } else {
          add(importPath, read(importPath) ?? (allowsMissingImports ? "" : throwImportNotFound(importPath)));
        }
      }
    }
    protobufjs.parse(source, root, { keepCase: true });
    const packageOf = (tree: protobufjs.Root) =>
      name === "" ? tree : (tree.lookup(`.${name}`) as protobufjs.Namespace);
    files.push(() => ({
      name: file,
      package: name,
      syntax: "editions",
      edition: "EDITION_2023",
      dependency: imports,
      options: { features: { enumType: isProto2(source) ? "CLOSED" : "OPEN" } },
      ...convertNestedTypes(
        { nestedArray: packageOf(root).nestedArray.filter((nested) => packageOf(isolatedRoot).get(nested.name)) },
        "messageType",
      ),
    }));
  }

  add("definition.proto", text);
  if (allowsMissingImports) {
    root.deferred = [];
    skipUnknownTypes(root);
  }
  root.resolveAll();
  return files.map((file) => fromJson(FileDescriptorProtoSchema, file()));
}

/** Keeps `resolveAll` from throwing for types that are not declared. Descriptors omit services anyway. */
function skipUnknownTypes(node: protobufjs.ReflectionObject): void {
  if (node instanceof protobufjs.Field) {
    node.resolved ||= !(isScalar(node.type) || node.parent?.lookup(node.type, [protobufjs.Type, protobufjs.Enum]));
  } else if (node instanceof protobufjs.Service) {
    node.parent?.remove(node);
  } else {
    const { nestedArray = [], fieldsArray = [] } = node as Partial<protobufjs.Type>;
    [...nestedArray, ...fieldsArray].forEach(skipUnknownTypes);
  }
}

function isScalar(type: string): boolean {
  return Object.hasOwn(protobufjs.types.basic, type);
}

function isProto2(source: string): boolean {
  return !/^\s*(?:syntax\s*=\s*["']proto3|edition\b)/m.test(source);
}

function throwImportNotFound(file: string): never {
  throw new TypeError(
    `imported file ${file} is not in the registry; register the schema with --include FOLDER, or register the output of protoc --include_imports --descriptor_set_out`,
  );
}

/**
 * Bundles a file and its imports as a base64 descriptor set. The set that is registered omits the details that only a
 * comparison needs, because adding them would change the definition of subjects that are already registered.
 */
export function bundleProto(
  text: string,
  read: (name: string) => string | undefined,
  isForComparison: boolean = false,
): string {
  const files = parseProto(text, read);
  for (const { messageType, enumType } of isForComparison ? [] : files) {
    removeComparisonDetails(messageType, enumType);
  }
  return encodeDescriptorSet(files);
}

/** Encodes descriptors as a base64 descriptor set. */
export function encodeDescriptorSet(file: FileDescriptorProto[]): string {
  return base64Encode(toBinary(FileDescriptorSetSchema, create(FileDescriptorSetSchema, { file })));
}

/** Removes reserved numbers and the features of enums. */
function removeComparisonDetails(messages: DescriptorProto[], enums: EnumDescriptorProto[]): void {
  for (const declaration of [...messages, ...enums]) {
    declaration.reservedRange = [];
  }
  for (const { options } of enums) {
    delete options?.features;
  }
  for (const { nestedType, enumType } of messages) {
    removeComparisonDetails(nestedType, enumType);
  }
}

function convertNestedTypes(
  { nestedArray }: Pick<protobufjs.NamespaceBase, "nestedArray">,
  messagesKey: "messageType" | "nestedType",
): JsonObject {
  return {
    [messagesKey]: nestedArray.filter((nested) => nested instanceof protobufjs.Type).map(convertMessage),
    enumType: nestedArray.filter((nested) => nested instanceof protobufjs.Enum).map(convertEnum),
    extension: nestedArray
      .filter((nested) => nested instanceof protobufjs.Field)
      .map((field) => ({ ...convertField(field), extendee: field.extensionField?.parent?.fullName ?? "" })),
  };
}

function convertMessage(type: protobufjs.Type): JsonObject {
  // Skip the synthetic oneofs that wrap proto3 optional fields.
  const oneofs = type.oneofsArray.filter(({ fieldsArray }) => !fieldsArray[0]?.options?.["proto3_optional"]);
  const { nestedType, ...others } = convertNestedTypes(type, "nestedType");
  const fields = type.fieldsArray.filter(({ declaringField }) => !declaringField);
  const maps = fields.filter((field) => field instanceof protobufjs.MapField);
  return {
    name: type.name,
    reservedRange: reservedRangesOf(type).map(([start, last]) => ({ start, end: last + 1 })),
    // Extension fields are listed in the scope that declares them.
    field: fields.map((field) => ({
      ...convertField(field),
      ...(field.partOf && oneofs.includes(field.partOf) && { oneofIndex: oneofs.indexOf(field.partOf) }),
    })),
    oneofDecl: oneofs.map(({ name }) => ({ name })),
    nestedType: [...(nestedType as JsonObject[]), ...maps.map(createMapEntry)],
    ...others,
  };
}

function convertField(field: protobufjs.Field): JsonObject {
  const { name, id: number, jsonName = protobufjs.util.jsonName(name), repeated, map, required, partOf } = field;
  const presence = required ? "LEGACY_REQUIRED" : field.hasPresence ? "EXPLICIT" : "IMPLICIT";
  const isSingle = !repeated && !map;
  return {
    name,
    number,
    jsonName,
    label: isSingle ? "LABEL_OPTIONAL" : "LABEL_REPEATED",
    ...(map ? { type: "TYPE_MESSAGE", typeName: `${field.parent?.fullName}.${entryName(field)}` } : typeOf(field)),
    options: {
      features: {
        ...(isSingle && !partOf && { fieldPresence: presence }),
        ...(repeated && { repeatedFieldEncoding: field.packed ? "PACKED" : "EXPANDED" }),
        ...(field.delimited && { messageEncoding: "DELIMITED" }),
      },
    },
  };
}

function typeOf({ type, resolvedType }: Pick<protobufjs.Field, "type" | "resolvedType">): JsonObject {
  return isScalar(type)
    ? { type: `TYPE_${type.toUpperCase()}` }
    : {
        type: resolvedType instanceof protobufjs.Enum ? "TYPE_ENUM" : "TYPE_MESSAGE",
        typeName: resolvedType?.fullName ?? type,
      };
}

/** Builds the entry type of a map field. Protobuf encodes a map as repeated messages with a key and a value. */
function createMapEntry(field: protobufjs.MapField): JsonObject {
  const createField = (name: string, number: number, type: JsonObject) => ({
    name,
    number,
    jsonName: name,
    label: "LABEL_OPTIONAL",
    ...type,
  });
  return {
    name: entryName(field),
    options: { mapEntry: true },
    field: [
      createField("key", 1, { type: `TYPE_${field.keyType.toUpperCase()}` }),
      createField("value", 2, typeOf(field)),
    ],
  };
}

function entryName({ name }: { name: string }): string {
  return `${protobufjs.util.ucFirst(protobufjs.util.camelCase(name))}Entry`;
}

function reservedRangesOf({ reserved = [] }: protobufjs.Type | protobufjs.Enum): [first: number, last: number][] {
  return reserved.filter((entry) => typeof entry !== "string") as [number, number][];
}

/** Resolves the editions feature, which an enum inherits from its enclosing scopes unless it overrides it. */
function enumTypeOf(node: protobufjs.ReflectionObject | null): unknown {
  return (
    node && (node.options?.["features"]?.enum_type ?? node.options?.["features.enum_type"] ?? enumTypeOf(node.parent))
  );
}

function convertEnum(node: protobufjs.Enum): JsonObject {
  const { name, values } = node;
  return {
    name,
    reservedRange: reservedRangesOf(node).map(([start, end]) => ({ start, end })),
    options: { allowAlias: true, ...(enumTypeOf(node) === "CLOSED" && { features: { enumType: "CLOSED" } }) },
    value: Object.entries(values).map(([value, number]) => ({ name: value, number })),
  };
}
