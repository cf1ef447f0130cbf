import protobufjs from "protobufjs";
import type { Comparator } from "../../../schema/definitions.ts";
import { isDescriptorSet } from "../../../schema/protobuf/definition-form.ts";
import { createProtobufComparator } from "../../../schema/protobuf/evolution.ts";
import {
  type ProtobufEnum,
  type ProtobufField,
  type ProtobufMessages,
  parseDescriptorSet,
} from "../../../schema/protobuf/message-types.ts";
import { isProto2 } from "../../protobuf-source.ts";

/** Lists the incompatibilities between two descriptor sets or .proto files. Imported files are not needed. */
export const protobufIncompatibilities: Comparator = createProtobufComparator(parseMessages);

function parseMessages(definition: string): ProtobufMessages {
  const messages = isDescriptorSet(definition) ? parseDescriptorSet(definition) : parseSourceMessages(definition);
  if (messages.size === 0) {
    throw new Error("the Protobuf definition contains no message types");
  }
  return messages;
}

function parseSourceMessages(text: string): ProtobufMessages {
  const messages: ProtobufMessages = new Map();
  const hasClosedEnums = isProto2(text);
  function visit(prefix: string, { nestedArray }: protobufjs.NamespaceBase): void {
    for (const node of nestedArray) {
      if (node instanceof protobufjs.Type) {
        messages.set(node.fullName, {
          name: prefix + node.name,
          fields: new Map(node.fieldsArray.map((field) => [field.id, convertField(node, field, hasClosedEnums)])),
          numbers: new Map(node.fieldsArray.map(({ name, id }) => [name, id])),
          isReserved: (number) => node.isReservedId(number),
        });
        visit(`${prefix}${node.name}.`, node);
      } else if (node instanceof protobufjs.Namespace) {
        visit(prefix, node);
      }
    }
  }
  try {
    visit("", protobufjs.parse(text, { keepCase: true }).root);
  } catch (cause) {
    throw new Error(`invalid .proto file: ${(cause as Error).message}`, { cause });
  }
  return messages;
}

/** Resolves an editions feature, which a field inherits from its enclosing scopes unless it overrides it. */
function featureOf(node: protobufjs.ReflectionObject | null, name: string): unknown {
  return (
    node && (node.options?.["features"]?.[name] ?? node.options?.[`features.${name}`] ?? featureOf(node.parent, name))
  );
}

function convertEnum(node: protobufjs.Enum, hasClosedEnums: boolean): ProtobufEnum {
  return {
    numbers: new Map(Object.entries(node.values)),
    isReserved: (number) => node.isReservedId(number),
    isClosed: hasClosedEnums || featureOf(node, "enum_type") === "CLOSED",
  };
}

function convertField(message: protobufjs.Type, field: protobufjs.Field, hasClosedEnums: boolean): ProtobufField {
  const { name, type, repeated: isRepeated, rule, partOf } = field as typeof field & { rule?: string };
  const resolved = message.lookup(type, [protobufjs.Type, protobufjs.Enum]);
  const key = field instanceof protobufjs.MapField ? field.keyType : undefined;
  const isGroup = Object(resolved).group || (!key && featureOf(field, "message_encoding") === "DELIMITED");
  return {
    name,
    type: resolved?.fullName ?? type,
    kind:
      type in protobufjs.types.basic
        ? "scalar"
        : resolved instanceof protobufjs.Enum
          ? "enum"
          : isGroup
            ? "group"
            : "message",
    enum: resolved instanceof protobufjs.Enum ? convertEnum(resolved, hasClosedEnums) : undefined,
    key,
    oneof: partOf?.name,
    isRepeated,
    isRequired: rule === "required" || featureOf(field, "field_presence") === "LEGACY_REQUIRED",
  };
}
