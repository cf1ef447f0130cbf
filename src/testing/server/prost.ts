import { type DescField, type DescMessage, fromBinary, type MessageShape, ScalarType } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { Code, ConnectError } from "@connectrpc/connect";

// Real brokers decode messages with prost, which rejects a field with the wrong wire type and skips unknown fields.
// protobuf-es does not check wire types, so this module checks them before decoding.

interface DecodeProblem {
  /** The path to the invalid field, innermost first. */
  path: string;
  message: string;
}

/** Decodes a message like a real broker, and throws the same error if the message is invalid. */
export function decode<Desc extends DescMessage>(schema: Desc, bytes: Uint8Array): MessageShape<Desc> {
  const problem = findFirstProblem(schema, bytes);
  if (problem) {
    throw new ConnectError(`failed to decode Protobuf message: ${problem.path}${problem.message}`, Code.Internal);
  }
  return fromBinary(schema, bytes);
}

function findFirstProblem(schema: DescMessage, bytes: Uint8Array): DecodeProblem | undefined {
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const [number, actual] = reader.tag();
    const field = schema.fields.find((candidate) => candidate.number === number);
    const expected = field ? wireTypeOf(field) : actual;
    // For a field in a oneof, prost reports the name of the oneof instead of the field name.
    const path = `${schema.name}.${field?.oneof?.name ?? field?.name}: `;
    if (actual !== expected) {
      return { path, message: `invalid wire type: ${nameOf(actual)} (expected ${nameOf(expected)})` };
    }
    if (field?.fieldKind !== "message") {
      reader.skip(actual, number);
      continue;
    }
    const nested = findFirstProblem(field.message, reader.bytes());
    if (nested) {
      return { path: nested.path + path, message: nested.message };
    }
  }
  return undefined;
}

/**
 * Returns a field's expected wire type. Requests have no repeated or floating-point fields, so those are not covered.
 */
function wireTypeOf(field: DescField): WireType {
  const isStringOrBytes = field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES;
  return isStringOrBytes || field.fieldKind === "message" ? WireType.LengthDelimited : WireType.Varint;
}

const wireTypeNames: Partial<Record<WireType, string>> = {
  [WireType.Varint]: "Varint",
  [WireType.Bit64]: "SixtyFourBit",
  [WireType.LengthDelimited]: "LengthDelimited",
  [WireType.StartGroup]: "StartGroup",
  [WireType.EndGroup]: "EndGroup",
  [WireType.Bit32]: "ThirtyTwoBit",
};

function nameOf(type: WireType): string {
  return wireTypeNames[type] ?? String(type);
}
