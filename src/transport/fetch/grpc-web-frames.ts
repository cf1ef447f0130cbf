import { CallFailure } from "../call-failure.ts";
import { createMessageSplitter } from "../grpc/messages.ts";

/** The first byte of a frame with the trailers; of one with a message it is 0. */
const trailerFlag = 0x80;

/** As other transports take of trailers. */
const maxTrailerBytes = 64 * 1024;

/** Finds the frames of a gRPC-Web answer, whatever the pieces that it comes in, and throws a {@link CallFailure} when they are none. */
export interface WebFrames {
  /** More of the body. Gives the frames that it ends. */
  push(piece: Uint8Array): Uint8Array[];
  /** The body ended: throws where it may not. */
  end(): void;
}

/** Whether a frame has the trailers, which are the last, and not a message. */
export function isTrailer(frame: Uint8Array): boolean {
  return frame[0] === trailerFlag;
}

/**
 * Each frame is a byte that says what it is, four with its length, and so many more. `maxBytes`: a message that is longer is none.
 * `hasStatus`: the header has a status, which counts unless a body follows.
 */
export function createWebFrames(url: string, maxBytes: number, hasStatus: boolean): WebFrames {
  let trailers = false;
  let hasBody = false;
  let frames: Uint8Array[] = [];

  const garbled = (what: string) => new CallFailure("garbled", `the answer of ${url} ${what}`);

  const splitter = createMessageSplitter({
    onPrefix(flag, length) {
      hasBody = true;
      if (trailers) {
        throw garbled("goes on after its trailer");
      }
      const what = flag === trailerFlag ? "a trailer" : "a message";
      const limit = flag === trailerFlag ? maxTrailerBytes : maxBytes;
      if (flag === 1 || flag === (trailerFlag | 1)) {
        throw garbled(`has ${what} that is compressed, which nobody asked for`);
      }
      if (flag !== 0 && flag !== trailerFlag) {
        throw garbled(`is no gRPC-Web: a frame that begins with ${flag}`);
      }
      if (length > limit) {
        throw garbled(`announces ${what} of ${length} bytes, and at most ${limit} are taken`);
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
        throw garbled(
          `ends within ${trailers ? "its trailer" : "a message"}: it was cut off on its way, perhaps by a proxy`,
        );
      }
      if (!trailers && hasStatus && hasBody) {
        throw garbled("has a status before its body, and none after it");
      }
      if (!trailers && !hasStatus) {
        throw new CallFailure("lost", `the answer of ${url} ended without a status`);
      }
    },
  };
}
