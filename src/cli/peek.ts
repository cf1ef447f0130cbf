import { Buffer } from "node:buffer";

/**
 * Reads a stream until `isEnough` accepts the bytes so far, or the stream ends. Returns those bytes, and the chunks
 * that follow them.
 */
export async function peek(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  isEnough: (head: Buffer) => boolean,
): Promise<{ head: Buffer; rest: AsyncGenerator<Uint8Array> }> {
  const rest = prepend(new Uint8Array(), chunks);
  let head = Buffer.alloc(0);
  while (!isEnough(head)) {
    const { done, value } = await rest.next();
    if (done) {
      break;
    }
    head = Buffer.concat([head, value]);
  }
  return { head, rest };
}

/** Puts bytes in front of a stream. */
export async function* prepend(
  head: Uint8Array,
  rest: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield head;
  yield* rest;
}
