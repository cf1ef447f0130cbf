import { type Budget, createValueBudget } from "../limits.ts";
import { toNumberIfSafe } from "../long-numbers.ts";
import type { Buffer } from "./buffer.ts";
import { allocationCost } from "./value-cost.ts";

const maxVarintBytes = 10;

/** Reads Avro's binary encoding. Each read advances the position, and throws a `TypeError` if the data is truncated. */
export class AvroCursor {
  position = 0;
  /** Current nesting depth, in records. */
  depth = 0;
  readonly budget: Budget;
  readonly #data: Buffer;
  /** A view for reading floats, which is several times faster than using Buffer. */
  #view: DataView | undefined;

  /** `size` is the number of bytes that the budget of decoded values is based on. */
  constructor(data: Buffer, size: number = data.length, maxDecodedValues?: number) {
    this.#data = data;
    this.budget = createValueBudget(size, maxDecodedValues);
  }

  byte(): number {
    const byte = this.#data[this.position++];
    if (byte === undefined) {
      throw truncatedError();
    }
    return byte;
  }

  /** Reads a varint that holds a length, a count or an index. */
  int(): number {
    const first = this.byte();
    return first < 0x80 ? (first >>> 1) ^ -(first & 1) : Number(this.#readVarint(first));
  }

  int32(): number {
    const value = this.int();
    if ((value | 0) !== value) {
      throw new TypeError("int value exceeds 32 bits");
    }
    return value;
  }

  /** Reads a long. Returns a number for a safe integer, and otherwise a bigint. */
  long(): number | bigint {
    const first = this.byte();
    return first < 0x80 ? (first >>> 1) ^ -(first & 1) : this.#readVarint(first);
  }

  /** Reads a zigzag varint: seven bits per byte, least significant first, with the sign in the lowest bit. */
  #readVarint(first: number): number | bigint {
    const start = this.position - 1;
    let value = first & 0x7f;
    let scale = 0x80;
    let byte: number;
    do {
      byte = this.byte();
      value += (byte & 0x7f) * scale;
      scale *= 0x80;
    } while (byte >= 0x80 && this.position - start < maxVarintBytes);
    if (byte > 1 && this.position - start === maxVarintBytes) {
      throw new TypeError("varint exceeds 64 bits");
    }
    return value <= Number.MAX_SAFE_INTEGER
      ? value % 2 === 0
        ? value / 2
        : -(value + 1) / 2
      : this.#readBigVarint(start);
  }

  #readBigVarint(start: number): number | bigint {
    const bytes = [...this.#data.subarray(start, this.position)];
    const value = bytes.reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 0x7f), 0n);
    return toNumberIfSafe(BigInt.asIntN(64, (value >> 1n) ^ -(value & 1n)));
  }

  /** Reads the item count of the next block of an array or map. Returns 0 after the last block. */
  blockCount(itemCost: number = allocationCost): number {
    const count = this.int();
    if (count < 0) {
      // A negative count is followed by the block's size in bytes, which is not needed here.
      this.long();
    }
    this.budget.spend(Math.abs(count) * itemCost);
    return Math.abs(count);
  }

  float(): number {
    const start = this.#advance(4);
    return this.#getView().getFloat32(start, true);
  }

  double(): number {
    const start = this.#advance(8);
    return this.#getView().getFloat64(start, true);
  }

  #getView(): DataView {
    if (this.#view === undefined) {
      const { buffer, byteOffset, byteLength } = this.#data;
      this.#view = new DataView(buffer, byteOffset, byteLength);
    }
    return this.#view;
  }

  /** Reads the next `length` bytes without copying them. */
  bytes(length: number): Buffer {
    const start = this.#advance(length);
    return this.#data.subarray(start, this.position);
  }

  string(): string {
    const length = this.int();
    const start = this.#advance(length);
    const ascii = length <= 8 ? this.#decodeAscii(start, length) : undefined;
    return ascii ?? this.#data.toString("utf8", start, this.position);
  }

  /** Decodes strings of up to eight ASCII characters, about twice as fast as `Buffer.prototype.toString`. */
  #decodeAscii(start: number, length: number): string | undefined {
    const data: ArrayLike<number | undefined> = this.#data;
    for (let i = start; i < start + length; i++) {
      if ((data[i] as number) >= 0x80) {
        return undefined;
      }
    }
    // biome-ignore format: in one call
    const [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = [
      data[start], data[start + 1], data[start + 2], data[start + 3], data[start + 4], data[start + 5], data[start + 6], data[start + 7],
    ];
    return String.fromCharCode(a, b, c, d, e, f, g, h).slice(0, length);
  }

  #advance(length: number): number {
    const start = this.position;
    this.position += length;
    if (length < 0 || this.position > this.#data.length) {
      throw truncatedError();
    }
    return start;
  }
}

function truncatedError(): TypeError {
  return new TypeError("the message is truncated");
}
