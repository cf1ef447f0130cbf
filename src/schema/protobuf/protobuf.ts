import {
  create,
  type DescFile,
  type DescMessage,
  fromBinary,
  isMessage,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { base64Encode } from "@bufbuild/protobuf/wire";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { checkNonEmptyString } from "../../lib/check.ts";
import { isPlain } from "../../lib/cross-realm.ts";
import { rejected } from "../encode.ts";
import { checkSchemaArguments, type Schema, type SchemaOptions } from "../schema.ts";
import { describedMessages, isDescriptorSet, messageFaults } from "./evolution.ts";
import { fieldsOf } from "./fields.ts";

/** Options of {@link protobuf}. */
export interface ProtobufOptions extends SchemaOptions {
  /**
   * The text of the `.proto` file, to be registered as the definition. Default: the message's FileDescriptorSet,
   * imports included, in base64, which tools can read. Brokers up to 0.15.1 store both without reading them.
   */
  source?: string | undefined;
}

/**
 * Messages of a type that protobuf-es generated or describes. In the registry the type is `protobuf`. `send` takes a
 * message, or an object with its fields.
 *
 * Leave the payload validation of the topic off: in brokers up to 0.15.1 it crashes the call for Protobuf messages.
 */
export function protobuf<D extends DescMessage>(
  subject: string,
  descriptor: D,
  { source, ...options }: ProtobufOptions = {},
): Schema<MessageInitShape<D>, MessageShape<D>> {
  checkSchemaArguments(subject, options);
  if ((descriptor as Partial<D> | undefined)?.kind !== "message") {
    throw new TypeError(`"descriptor" must describe a message: what protoc-gen-es calls NameSchema`);
  }
  if (source !== undefined) {
    checkNonEmptyString("source", source);
  }
  return {
    subject,
    type: "protobuf",
    definition: source ?? descriptorSet(descriptor.file),
    compare: (reader, writer) =>
      [reader, writer].every(isDescriptorSet)
        ? messageFaults(describedMessages(reader), describedMessages(writer))
        : undefined,
    ...options,
    encode(value) {
      const fields = fitted(descriptor, value);
      try {
        return toBinary(descriptor, create(descriptor, fields));
      } catch (cause) {
        // Not in its words, nor with them as the cause: they repeat what the field holds.
        const [, field] = /^cannot \w+ field (\S+)/.exec((cause as Error).message) ?? [];
        throw rejected(subject, `${field ?? "a field"} holds what cannot be written`);
      }
    },
    decode: (data) => fromBinary(descriptor, data),
  };
}

/** What is no such message, or has other fields, would become an empty one in silence. */
function fitted<D extends DescMessage>(descriptor: D, value: MessageInitShape<D>): MessageInitShape<D> {
  if (isMessage(value, descriptor)) {
    return value;
  }
  if (!isPlain(value) || isMessage(value)) {
    throw new TypeError(`"payload" must be a ${descriptor.typeName}, or an object with its fields`);
  }
  return fieldsOf(descriptor, value, "payload") as MessageInitShape<D>;
}

/** A file after those that it imports, as protoc writes them. */
function descriptorSet(file: DescFile): string {
  const files = new Set<DescFile>();
  const add = (one: DescFile) => {
    if (!files.has(one)) {
      one.dependencies.forEach(add);
      files.add(one);
    }
  };
  add(file);
  const set = create(FileDescriptorSetSchema, { file: [...files].map(({ proto }) => proto) });
  return base64Encode(toBinary(FileDescriptorSetSchema, set));
}
