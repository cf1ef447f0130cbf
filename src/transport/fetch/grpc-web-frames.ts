import { CallFailure } from "../call-failure.ts";
import { createMessageSplitter } from "../grpc/messages.ts";

/** The first byte of a trailer frame. Message frames start with 0. */
const trailerFlag = 0x80;

/** Maximum size of a trailer frame, in bytes. Matches the header limit of the other transports. */
const maxTrailerBytes = 64 * 1024;

/** Splits a gRPC-Web response into frames, regardless of chunking. Throws a {@link CallFailure} for malformed input. */
export interface WebFrames {
  /** Consumes a chunk of the body and returns the frames that it completes. */
  push(piece: Uint8Array): Uint8Array[];
  /** Signals the end of the body. Throws if the response is incomplete. */
  end(): void;
}

/** Whether a frame is the final trailer frame, as opposed to a message. */
export function isTrailer(frame: Uint8Array): boolean {
  return frame[0] === trailerFlag;
}

/**
 * Creates a parser for gRPC-Web frames, which consist of a flag byte, a four-byte length and the payload. Messages
 * larger than `maxBytes` are rejected. `hasStatus` is true if the response headers contain a gRPC status. That status
 * is valid only if the response has no body.
 */
export function createWebFrames(url: string, maxBytes: number, hasStatus: boolean): WebFrames {
  let trailers = false;
  let hasBody = false;
  let frames: Uint8Array[] = [];

  const garbled = (what: string) => new CallFailure("garbled", `the response from ${url} ${what}`);

  const splitter = createMessageSplitter({
    onPrefix(flag, length) {
      hasBody = true;
      if (trailers) {
        throw garbled("has unexpected data after the trailer");
      }
      const what = flag === trailerFlag ? "a trailer" : "a message";
      const limit = flag === trailerFlag ? maxTrailerBytes : maxBytes;
      if (flag === 1 || flag === (trailerFlag | 1)) {
        throw garbled(`has ${what} that is compressed, but compression was not requested`);
      }
      if (flag !== 0 && flag !== trailerFlag) {
        throw garbled(`is not valid gRPC-Web: unknown frame flag ${flag}`);
      }
      if (length > limit) {
        throw garbled(`has ${what} of ${length} bytes, which exceeds the limit of ${limit} bytes`);
      }
      trailers = flag === trailerFlag;
    },
    onMessage: (frame) => void frames.push(frame),
  });

  return {
    push(piece) {
      frames = [];
      splitter.push(piece);
      return frames;
    },
    end() {
      if (!splitter.isWhole()) {
        throw garbled(`has a truncated ${trailers ? "trailer" : "message"}; a proxy may have cut it off`);
      }
      if (!trailers && hasStatus && hasBody) {
        throw garbled("has a body, but its status is in the headers instead of the trailer");
      }
      if (!trailers && !hasStatus) {
        throw new CallFailure("lost", `the response from ${url} ended without a status`);
      }
    },
  };
}
