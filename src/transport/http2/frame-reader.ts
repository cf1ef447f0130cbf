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
  // An incomplete frame. The buffer has the size of the header until that is complete, and then that of the frame.
  let buffer = empty;
  let bufferedBytes = 0;

  /** Reads the complete frames from `offset` on, and returns the offset of the first incomplete one. */
  function read(bytes: Uint8Array, offset: number): number {
    while (bytes.length - offset >= frameHeaderBytes) {
      const length = readLength(bytes, offset);
      const start = offset + frameHeaderBytes;
      if (bytes.length - start < length) {
        break;
      }
      // §4.1: the first bit of the stream ID is reserved.
      const streamId = readUint32(bytes, offset + 5) & 0x7f_ff_ff_ff;
      onFrame(bytes[offset + 3] as number, bytes[offset + 4] as number, streamId, bytes, start, length);
      offset = start + length;
    }
    return offset;
  }

  /** Fills the buffer from `offset` on, and returns the offset of the first byte that did not fit. */
  function fill(chunk: Uint8Array, offset: number): number {
    if (bufferedBytes === 0) {
      buffer = new Uint8Array(frameHeaderBytes);
    }
    const part = chunk.subarray(offset, offset + buffer.length - bufferedBytes);
    buffer.set(part, bufferedBytes);
    bufferedBytes += part.length;
    if (bufferedBytes === buffer.length) {
      onBufferFull(buffer);
    }
    return offset + part.length;
  }

  function onBufferFull(bytes: Uint8Array): void {
    const frameBytes = frameHeaderBytes + readLength(bytes, 0);
    if (bytes.length < frameBytes) {
      buffer = new Uint8Array(frameBytes);
      buffer.set(bytes);
    } else {
      // Listeners may hold views of the frame, so its buffer is not reused.
      buffer = empty;
      bufferedBytes = 0;
      read(bytes, 0);
    }
  }

  return (chunk) => {
    for (let offset = 0; offset < chunk.length;) {
      if (bufferedBytes === 0) {
        offset = read(chunk, offset);
      }
      if (offset < chunk.length) {
        offset = fill(chunk, offset);
      }
    }
  };
}

/** Returns the length of the payload of the frame at `offset`. */
function readLength(bytes: Uint8Array, offset: number): number {
  const length = readUint32(bytes, offset) >>> 8;
  if (length > defaultMaxFrameSize) {
    throw new ConnectionError(ErrorCode.frameSizeError, `frame of ${length} bytes exceeds the maximum frame size`);
  }
  return length;
}

const empty = new Uint8Array(0);
