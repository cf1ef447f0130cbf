import {
  create,
  createFileRegistry,
  type DescField,
  type DescFile,
  type DescMessage,
  fromBinary,
  fromJson,
  type JsonValue,
  type Registry,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { base64Decode } from "@bufbuild/protobuf/wire";
import * as wellKnown from "@bufbuild/protobuf/wkt";
import { isStackOverflow } from "../schema/limits.ts";
import { isDescriptorSet } from "../schema/protobuf/definition-form.ts";
import { withPackage } from "./optional-package.ts";
import { normalizeName } from "./produce/column-names.ts";
import type { ColumnTypes } from "./produce/header-columns.ts";
import { jsonTypeOf, withExactIntegers } from "./protobuf-numbers.ts";
import { UsageError } from "./usage.ts";

/** Converts messages of one type between JSON and the binary format. */
export interface ProtobufJson extends ColumnTypes {
  /** The full name of the message type. */
  readonly typeName: string;
  encode(json: unknown): Uint8Array;
  decode(data: Uint8Array): string;
}

/**
 * Creates a JSON converter for a Protobuf message type. `definition` is the text of a .proto file, or a base64
 * FileDescriptorSet as registered by the client. `name` selects the message type. It can be omitted if exactly one
 * message type is not referenced by any other.
 */
export async function createProtobufJson(definition: string, name: string | undefined): Promise<ProtobufJson> {
  const registry = await loadRegistry(definition);
  const message = findMessage(name, registry);
  return {
    typeName: message.typeName,
    encode(json) {
      const exact = withExactIntegers(message, json, registry) as JsonValue;
      try {
        return toBinary(message, fromJson(message, exact, { registry }));
      } catch (error) {
        throw isStackOverflow(error) ? error : new Error(withoutValue((error as Error).message));
      }
    },
    decode: (data) => toJsonString(message, fromBinary(message, data), { registry }),
    fieldNames: message.fields.flatMap(({ name, jsonName }) =>
      normalizeName(name) === normalizeName(jsonName) ? name : [name, jsonName],
    ),
    typesOf: (name) =>
      message.fields.filter((field) => field.name === name || field.jsonName === name).flatMap(typesOf),
  };
}

/** Matches the parts of a protobuf-es error message that do not include payload values. */
const reasonPattern =
  /expected [\w ().]+|key "[^"]*" is unknown|(?:oneof )?set multiple times[\w ]*|[a-z]+ [a-z]+ must not be null|invalid RFC 3339 string|maximum recursion depth of \d+ reached|out of range/g;

function withoutValue(message: string): string {
  const [problem = "", ...rest] = message.split(" from JSON");
  const details = rest.join().replace(/ got .*|^:? "(?!@type).*/s, "");
  return `${problem} from JSON: ${details.match(reasonPattern)?.join(", ") ?? "invalid value"}`;
}

function typesOf({ fieldKind, message, scalar, oneof }: DescField): string[] {
  if (fieldKind === "message" && wellKnown.isWrapperDesc(message)) {
    return typesOf(message.fields[0]);
  }
  if (fieldKind === "message" && message.typeName === "google.protobuf.Timestamp") {
    return ["timestamp"];
  }
  if (fieldKind !== "scalar") {
    return fieldKind === "enum" ? ["integer", "symbol"] : ["object", "symbol"];
  }
  const type = jsonTypeOf(scalar);
  // An empty string would select this member of a oneof, and conflict with the member that has a value.
  return [type === "string" && oneof && oneof.fields.length > 1 ? "nonempty-string" : type];
}

async function loadRegistry(definition: string): Promise<Registry> {
  const { FileDescriptorSetSchema } = wellKnown;
  const isSet = isDescriptorSet(definition);
  const { file } = isSet
    ? fromBinary(FileDescriptorSetSchema, base64Decode(definition.replace(/\s/g, "")))
    : { file: await parseSource(definition) };
  return createFileRegistry(create(FileDescriptorSetSchema, { file: withImports(file) }));
}

function findMessage(name: string | undefined, registry: Registry): DescMessage {
  const messages = [...registry].filter((desc) => desc.kind === "message");
  // Well-known types are only present as dependencies.
  const userMessages = messages.filter(({ typeName }) => !typeName.startsWith("google.protobuf."));
  const matches = messages.filter((desc) => desc.name === name || desc.typeName === name);
  const [message, ...others] = name === undefined ? findRootMessages(userMessages) : matches;
  if (message && others.length === 0) {
    return message;
  }
  if (userMessages.length === 0) {
    throw new TypeError("the Protobuf definition contains no message types");
  }
  throw new UsageError(`--protobuf-message must be one of ${userMessages.map(({ typeName }) => typeName).join(", ")}`);
}

async function parseSource(text: string): Promise<wellKnown.FileDescriptorProto[]> {
  const { parseProto } = await withPackage(
    "protobufjs",
    "parsing a .proto file requires",
    () => import("./protobuf-source.ts"),
  );
  return parseProto(text);
}

/** Prepends the files of imported well-known types. protoc omits them unless `--include_imports` is passed. */
function withImports(files: readonly wellKnown.FileDescriptorProto[]): wellKnown.FileDescriptorProto[] {
  const filesByName = new Map(files.map((file) => [file.name, file]));
  const wellKnownFiles = (Object.values(wellKnown) as Partial<DescFile>[]).filter(
    ({ kind }) => kind === "file",
  ) as DescFile[];
  const missing = files.flatMap(({ dependency }) =>
    wellKnownFiles.filter(({ proto }) => dependency.includes(proto.name) && !filesByName.has(proto.name)),
  );
  return [...new Set([...missing.flatMap(({ dependencies }) => dependencies), ...missing])]
    .map(({ proto }) => proto)
    .concat(files);
}

function findRootMessages(messages: readonly DescMessage[]): DescMessage[] {
  const isReferenced = (message: DescMessage) =>
    messages.some((other) => other !== message && other.fields.some((field) => field.message === message));
  const isImported = ({ file }: DescMessage) => messages.some((other) => other.file.dependencies.includes(file));
  return messages.filter((message) => !isReferenced(message) && !isImported(message));
}
