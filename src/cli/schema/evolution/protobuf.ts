import type { Comparator } from "../../../schema/definitions.ts";
import { isDescriptorSet } from "../../../schema/protobuf/definition-form.ts";
import { createProtobufComparator } from "../../../schema/protobuf/evolution.ts";
import { type ProtobufMessages, parseDescriptorSet } from "../../../schema/protobuf/message-types.ts";
import { encodeDescriptorSet, parseProto } from "../../protobuf-source.ts";

/** Lists the incompatibilities between two descriptor sets or .proto files. Imported files are not needed. */
export const protobufIncompatibilities: Comparator = createProtobufComparator(parseMessages);

export function parseMessages(definition: string): ProtobufMessages {
  const messages = parseDescriptorSet(isDescriptorSet(definition) ? definition : toDescriptorSet(definition));
  if (messages.size === 0) {
    throw new Error("the Protobuf definition contains no message types");
  }
  return messages;
}

function toDescriptorSet(source: string): string {
  try {
    return encodeDescriptorSet(parseProto(source, undefined, true));
  } catch (cause) {
    throw new Error(`invalid .proto file: ${(cause as Error).message}`, { cause });
  }
}
