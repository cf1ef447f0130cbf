import { readUint32 } from "../../lib/bytes.ts";
import { defaultMaxFrameSize, frameHeaderBytes } from "./constants.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError } from "./failures.ts";

/**
 * Receives a frame. The payload is not copied: it starts at offset `start` in `bytes` and is valid only until the next
 * call.
 */
export type OnFrame = (
  type: number,
  flags: number,
  streamId: number,
  bytes: Uint8Array,
  start: number,
  length: number,
) => void;

/**
 * Splits incoming data into frames (§4.1), regardless of chunking. Throws a {@link ConnectionError} for an oversized
 * frame (§4.2), and propagates errors from `onFrame`.
 */
export function createFrameReader(onFrame: OnFrame): (chunk: Uint8Array) => void {
  // The bytes of an incomplete frame.
  let buffer = new Uint8Array(0);
  let bufferedBytes = 0;

  /** Reads the complete frames in `bytes` and returns the offset of the first incomplete one. */
  function read(bytes: Uint8Array, end: number): number {
    let offset = 0;
    while (end - offset >= frameHeaderBytes) {
      const length = readUint32(bytes, offset) >>> 8;
      if (length > defaultMaxFrameSize) {
        throw new ConnectionError(ErrorCode.frameSizeError, `frame of ${length} bytes exceeds the maximum frame size`);
      }
      const start = offset + frameHeaderBytes;
      if (end - start < length) {
        break;
      }
      // §4.1: the first bit of the stream ID is reserved.
      const streamId = readUint32(bytes, offset + 5) & 0x7f_ff_ff_ff;
      onFrame(bytes[offset + 3] as number, bytes[offset + 4] as number, streamId, bytes, start, length);
      offset = start + length;
    }
    return offset;
  }

  /** Appends a chunk to the buffered bytes. */
  function append(chunk: Uint8Array, from: number): void {
    const needed = bufferedBytes + chunk.length - from;
    if (buffer.length < needed) {
      // Allocate enough space for the largest frame, so that a frame that arrives byte by byte is not copied
      // repeatedly.
      const larger = new Uint8Array(Math.max(needed, frameHeaderBytes + defaultMaxFrameSize));
      larger.set(buffer.subarray(0, bufferedBytes));
      buffer = larger;
    }
    buffer.set(from === 0 ? chunk : chunk.subarray(from), bufferedBytes);
    bufferedBytes = needed;
  }

  return (chunk) => {
    if (bufferedBytes === 0) {
      const end = read(chunk, chunk.length);
      if (end < chunk.length) {
        append(chunk, end);
      }
      return;
    }
    append(chunk, 0);
    const end = bufferedBytes;
    const consumed = read(buffer, end);
    // Listeners may hold views of `buffer`, so the remainder moves to a new buffer.
    bufferedBytes = end - consumed;
    if (consumed > 0) {
      buffer = buffer.slice(consumed, end);
    }
    if (bufferedBytes === 0) {
      buffer = empty;
    }
  };
}

const empty = new Uint8Array(0);
