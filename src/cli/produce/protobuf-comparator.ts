import type { Comparator } from "../../schema/definitions.ts";
import { isDescriptorSet } from "../../schema/protobuf/definition-form.ts";
import { createProtobufComparator } from "../../schema/protobuf/evolution.ts";
import { parseDescriptorSet } from "../../schema/protobuf/message-types.ts";
import { withPackage } from "../optional-package.ts";

/** Loads the comparison for a producer of one message type. Only `.proto` text needs an optional package. */
export async function loadProtobufComparator(typeName: string, definitions: readonly string[]): Promise<Comparator> {
  const loadParser = async () => (await import("../schema/evolution/protobuf.ts")).parseMessages;
  const parse = definitions.every(isDescriptorSet)
    ? parseDescriptorSet
    : await withPackage("protobufjs", "comparing definitions requires", loadParser);
  return createProtobufComparator(parse, `.${typeName}`);
}
