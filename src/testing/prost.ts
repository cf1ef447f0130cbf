import { type DescField, type DescMessage, fromBinary, type MessageShape, ScalarType } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { Code, ConnectError } from "@connectrpc/connect";

// Real brokers decode messages with prost, which rejects a field with the wrong wire type and skips unknown fields.
// protobuf-es does not check wire types, so this module checks them before decoding.

interface DecodeFault {
  /** The path to the invalid field, innermost first. */
  path: string;
  what: string;
}

/** Decodes a message like a real broker, and throws the same error if the message is invalid. */
export function decode<Desc extends DescMessage>(schema: Desc, bytes: Uint8Array): MessageShape<Desc> {
  const fault = firstFault(schema, bytes);
  if (fault) {
    throw new ConnectError(`failed to decode Protobuf message: ${fault.path}${fault.what}`, Code.Internal);
  }
  return fromBinary(schema, bytes);
}

function firstFault(schema: DescMessage, bytes: Uint8Array): DecodeFault | undefined {
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const [number, actual] = reader.tag();
    const field = schema.fields.find((candidate) => candidate.number === number);
    const expected = field ? wireTypeOf(field) : actual;
    // For a field in a oneof, prost reports the name of the oneof instead of the field name.
    const path = `${schema.name}.${field?.oneof?.name ?? field?.name}: `;
    if (actual !== expected) {
      return { path, what: `invalid wire type: ${nameOf(actual)} (expected ${nameOf(expected)})` };
    }
    if (field?.fieldKind !== "message") {
      reader.skip(actual, number);
      continue;
    }
    const inner = firstFault(field.message, reader.bytes());
    if (inner) {
      return { path: inner.path + path, what: inner.what };
    }
  }
  return undefined;
}

/**
 * Returns a field's expected wire type. Requests have no repeated or floating-point fields, so those are not covered.
 */
function wireTypeOf(field: DescField): WireType {
  const isText = field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES;
  return isText || field.fieldKind === "message" ? WireType.LengthDelimited : WireType.Varint;
}

const names: Partial<Record<WireType, string>> = {
  [WireType.Varint]: "Varint",
  [WireType.Bit64]: "SixtyFourBit",
  [WireType.LengthDelimited]: "LengthDelimited",
  [WireType.StartGroup]: "StartGroup",
  [WireType.EndGroup]: "EndGroup",
  [WireType.Bit32]: "ThirtyTwoBit",
};

function nameOf(type: WireType): string {
  return names[type] ?? String(type);
}
