import { concat } from "../../lib/bytes.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError } from "./failures.ts";
import * as Flag from "./flag.ts";

/**
 * Receives a complete header block, which lies between the offsets `from` and `end` in `bytes`. The bytes are valid
 * only during the call.
 */
export type OnBlock = (streamId: number, endStream: boolean, bytes: Uint8Array, from: number, end: number) => void;

/** Assembles header blocks (§4.3) from HEADERS and CONTINUATION frames. */
export interface HeaderBlocks {
  /** Handles a HEADERS frame (§6.2). */
  headers(flags: number, streamId: number, bytes: Uint8Array, start: number, length: number): void;
  /** Handles a CONTINUATION frame (§6.10). */
  continuation(flags: number, streamId: number, bytes: Uint8Array, start: number, length: number): void;
  /** Whether the next frame must be a CONTINUATION. */
  expectsContinuation(): boolean;
}

/**
 * Creates a header block assembler. `maxBytes` limits the compressed size of a block. The number of frames is also
 * limited, to prevent flooding.
 */
export function createHeaderBlocks(maxBytes: number, onBlock: OnBlock): HeaderBlocks {
  const maxFrames = 64;
  let pending: { streamId: number; endStream: boolean; parts: Uint8Array[]; bytes: number } | undefined;

  return {
    headers(flags, streamId, bytes, start, length) {
      let from = start;
      let end = start + length;
      if (flags & (Flag.padded | Flag.priority)) {
        from = contentStart(flags, bytes, start, length);
        end = contentEnd(flags, bytes, start, length);
        // §6.2: skip the deprecated priority fields.
        from += flags & Flag.priority ? 5 : 0;
        if (from > end) {
          const isTruncated = from > start + length;
          throw isTruncated
            ? new ConnectionError(ErrorCode.frameSizeError, "HEADERS frame is too short")
            : new ConnectionError(ErrorCode.protocolError, "padding exceeds the frame length");
        }
      }
      const endStream = (flags & Flag.endStream) !== 0;
      if (flags & Flag.endHeaders) {
        onBlock(streamId, endStream, bytes, from, end);
      } else {
        pending = { streamId, endStream, parts: [bytes.slice(from, end)], bytes: end - from };
      }
    },
    continuation(flags, streamId, bytes, start, length) {
      if (pending?.streamId !== streamId) {
        throw new ConnectionError(ErrorCode.protocolError, "unexpected CONTINUATION frame");
      }
      pending.parts.push(bytes.slice(start, start + length));
      pending.bytes += length;
      if (pending.bytes > maxBytes || pending.parts.length > maxFrames) {
        throw new ConnectionError(ErrorCode.enhanceYourCalm, "header block is too large or has too many frames");
      }
      if (!(flags & Flag.endHeaders)) {
        return;
      }
      const { endStream, parts } = pending;
      const block = concat(parts);
      pending = undefined;
      onBlock(streamId, endStream, block, 0, block.length);
    },
    expectsContinuation: () => pending !== undefined,
  };
}

/** Returns the start offset of the content of a possibly padded frame (§6.1, §6.2). */
export function contentStart(flags: number, bytes: Uint8Array, start: number, length: number): number {
  if (!(flags & Flag.padded)) {
    return start;
  }
  if (length === 0) {
    throw new ConnectionError(ErrorCode.frameSizeError, "padded frame has no pad length");
  }
  if ((bytes[start] as number) >= length) {
    throw new ConnectionError(ErrorCode.protocolError, "padding exceeds the frame length");
  }
  return start + 1;
}

/** Returns the end offset of the content. Call {@link contentStart} first, because it validates the padding. */
export function contentEnd(flags: number, bytes: Uint8Array, start: number, length: number): number {
  return start + length - (flags & Flag.padded ? (bytes[start] as number) : 0);
}
