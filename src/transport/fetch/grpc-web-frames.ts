import { CallFailure } from "../call-failure.ts";
import { createMessageSplitter } from "../grpc/messages.ts";

/** The first byte of a trailer frame. Message frames start with 0. */
const trailerFlag = 0x80;

/** Maximum size of a trailer frame, in bytes. Matches the header limit of the other transports. */
const maxTrailerBytes = 64 * 1024;

/** Splits a gRPC-Web response into frames, regardless of chunking. Throws a {@link CallFailure} for malformed input. */
export interface WebFrameParser {
  /** Consumes a chunk of the body and returns the frames that it completes. */
  push(chunk: Uint8Array): Uint8Array[];
  /** Whether the chunks so far end with a complete frame. */
  isAtBoundary(): boolean;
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
export function createWebFrameParser(url: string, maxBytes: number, hasStatus: boolean): WebFrameParser {
  let hasTrailer = false;
  let hasBody = false;
  let frames: Uint8Array[] = [];

  const malformedFailure = (problem: string) => new CallFailure("garbled", `the response from ${url} ${problem}`);

  const splitter = createMessageSplitter({
    onPrefix(flag, length) {
      hasBody = true;
      if (hasTrailer) {
        throw malformedFailure("has unexpected data after the trailer");
      }
      const frameKind = flag === trailerFlag ? "a trailer" : "a message";
      const limit = flag === trailerFlag ? maxTrailerBytes : maxBytes;
      if (flag === 1 || flag === (trailerFlag | 1)) {
        throw malformedFailure(`has ${frameKind} that is compressed, but compression was not requested`);
      }
      if (flag !== 0 && flag !== trailerFlag) {
        throw malformedFailure(`is not valid gRPC-Web: unknown frame flag ${flag}`);
      }
      if (length > limit) {
        throw malformedFailure(`has ${frameKind} of ${length} bytes, which exceeds the limit of ${limit} bytes`);
      }
      hasTrailer = flag === trailerFlag;
    },
    onMessage: (frame) => void frames.push(frame),
  });

  return {
    push(chunk) {
      frames = [];
      splitter.push(chunk);
      return frames;
    },
    isAtBoundary: () => splitter.isAtBoundary(),
    end() {
      if (!splitter.isAtBoundary()) {
        throw malformedFailure(`has a truncated ${hasTrailer ? "trailer" : "message"}; a proxy may have cut it off`);
      }
      if (!hasTrailer && hasStatus && hasBody) {
        throw malformedFailure("has a body, but its status is in the headers instead of the trailer");
      }
      if (!hasTrailer && !hasStatus) {
        throw new CallFailure("lost", `the response from ${url} ended without a status`);
      }
    },
  };
}
