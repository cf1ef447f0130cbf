import type { ProtobufField } from "./message-types.ts";

type Scalar = Pick<ProtobufField, "kind" | "type" | "enum">;
/** The wire encoding of an integer type, its least value, and its greatest value plus one. */
type IntegerType = readonly [encoding: string, from: number, to: number];

const integerTypes: Readonly<Record<string, IntegerType>> = {
  bool: ["varint", 0, 2],
  enum: ["varint", -(2 ** 31), 2 ** 31],
  int32: ["varint", -(2 ** 31), 2 ** 31],
  int64: ["varint", -(2 ** 63), 2 ** 63],
  uint32: ["varint", 0, 2 ** 32],
  uint64: ["varint", 0, 2 ** 64],
  sint32: ["zigzag", -(2 ** 31), 2 ** 31],
  sint64: ["zigzag", -(2 ** 63), 2 ** 63],
};

const wireTypeOf = ({ kind, type }: Scalar) => (kind === "scalar" ? type : kind);

/**
 * Whether the reader's type holds every value of the writer's. Sharing a wire encoding is not enough: an `int32` reads
 * an `int64`, but cuts off its upper half.
 */
export function holdsEveryValue(reader: Scalar, writer: Scalar): boolean {
  const [readerType, writerType] = [wireTypeOf(reader), wireTypeOf(writer)];
  if (readerType === writerType || (readerType === "bytes" && writerType === "string")) {
    return true;
  }
  const [readerInteger, writerInteger] = [integerTypes[readerType], integerTypes[writerType]];
  if (!readerInteger || readerInteger[0] !== writerInteger?.[0]) {
    return false;
  }
  if (reader.enum?.isClosed) {
    const numbers = [...reader.enum.numbers.values()];
    return writerType === "bool" && numbers.includes(0) && numbers.includes(1);
  }
  const [, from, to] = readerInteger;
  return writer.enum
    ? [...writer.enum.numbers.values()].every((number) => from <= number && number < to)
    : from <= writerInteger[1] && writerInteger[2] <= to;
}
