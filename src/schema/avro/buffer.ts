import avsc from "avsc";

/** Node's `Buffer`, as avsc declares it. Older Deno versions have no global type of that name. */
export type Buffer = ReturnType<avsc.Type["toBuffer"]>;

/** The static methods of `Buffer` that are in use. */
interface BufferConstructor {
  alloc(size: number): Buffer;
  from(bytes: ArrayLike<number>): Buffer;
  from(buffer: ArrayBufferLike, byteOffset: number, length: number): Buffer;
  from(text: string, encoding?: "hex" | "latin1"): Buffer;
  isBuffer(value: unknown): value is Buffer;
}

/**
 * The `Buffer` class that avsc uses. Deno before 2.4 has no global `Buffer`, and browser bundles cannot import
 * `node:buffer`.
 */
export const Buffer = avsc.Type.forSchema("int").toBuffer(0).constructor as unknown as BufferConstructor;
