import protobufjs from "protobufjs";
import {
  describedMessages,
  isDescriptorSet,
  messageFaults,
  type ProtobufField,
  type ProtobufMessages,
} from "../../../schema/protobuf/evolution.ts";

/** Lists the incompatibilities between two descriptor sets or .proto files. Imported files are not needed. */
export function protobufFaults(reader: string, writer: string): string[] {
  return messageFaults(messagesIn(reader), messagesIn(writer));
}

function messagesIn(definition: string): ProtobufMessages {
  const messages = isDescriptorSet(definition) ? describedMessages(definition) : writtenMessages(definition);
  if (messages.size === 0) {
    throw new Error("the Protobuf definition contains no message types");
  }
  return messages;
}

function writtenMessages(text: string): ProtobufMessages {
  const messages: ProtobufMessages = new Map();
  function look(outer: string, { nestedArray }: protobufjs.NamespaceBase): void {
    for (const one of nestedArray) {
      if (one instanceof protobufjs.Type) {
        const fields = new Map(one.fieldsArray.map((field) => [field.id, fieldOf(one, field)]));
        messages.set(one.fullName, { name: outer + one.name, fields });
        look(`${outer}${one.name}.`, one);
      } else if (one instanceof protobufjs.Namespace) {
        look(outer, one);
      }
    }
  }
  try {
    look("", protobufjs.parse(text, { keepCase: true }).root);
  } catch (cause) {
    throw new Error(`invalid .proto file: ${(cause as Error).message}`, { cause });
  }
  return messages;
}

/** Resolves an editions feature, which a field inherits from its enclosing scopes unless it overrides it. */
function featureOf(one: protobufjs.ReflectionObject | null, name: string): unknown {
  return one && (one.options?.["features"]?.[name] ?? one.options?.[`features.${name}`] ?? featureOf(one.parent, name));
}

function fieldOf(message: protobufjs.Type, field: protobufjs.Field): ProtobufField {
  const { name, type, repeated: isRepeated, rule, partOf } = field as typeof field & { rule?: string };
  const found = message.lookup(type, [protobufjs.Type, protobufjs.Enum]);
  const key = field instanceof protobufjs.MapField ? field.keyType : undefined;
  const isGroup = Object(found).group || (!key && featureOf(field, "message_encoding") === "DELIMITED");
  return {
    name,
    type: found?.fullName ?? type,
    kind:
      type in protobufjs.types.basic
        ? "scalar"
        : found instanceof protobufjs.Enum
          ? "enum"
          : isGroup
            ? "group"
            : "message",
    key,
    oneof: partOf?.name,
    isRepeated,
    isRequired: rule === "required" || featureOf(field, "field_presence") === "LEGACY_REQUIRED",
  };
}
