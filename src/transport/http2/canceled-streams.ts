import type { Stream } from "./stream.ts";

/** Classification of a frame on a closed stream. */
export type LateFrameKind =
  /** The frame could have been in flight when the stream was reset. */
  | "expected"
  /** The peer has sent more frames or data than could have been in flight when the stream was reset. */
  | "surplus"
  /** The stream was not reset, but ended normally. */
  | "never";

/** Tracks the streams that we reset. Frames that were in flight may still arrive on them (RFC 9113 §5.1). */
export interface CanceledStreams {
  add(stream: Pick<Stream<unknown>, "id" | "credit" | "gotHeaders">): void;
  /** Classifies a DATA frame on a closed stream. `end` is its END_STREAM flag. */
  classifyData(streamId: number, length: number, end: boolean): LateFrameKind;
  /** Classifies a header block on a closed stream. */
  classifyHeaders(streamId: number, end: boolean): LateFrameKind;
  /** Records a RST_STREAM frame from the peer. */
  reset(streamId: number): void;
  size(): number;
}

/** Creates a tracker for reset streams. If the number of streams exceeds `maxStreams`, the oldest stream is evicted. */
export function createCanceledStreams(maxStreams = 10_000): CanceledStreams {
  // Each stream may have a whole response in flight, up to the size of its window.
  const streams = new Map<number, { credit: number; gotHeaders: boolean }>();
  // The highest stream ID that has been evicted.
  let highestEvictedId = 0;

  function classifyUntracked(streamId: number): LateFrameKind {
    return streamId <= highestEvictedId ? "surplus" : "never";
  }

  function deleteIfEnded(streamId: number, end: boolean): void {
    if (end) {
      streams.delete(streamId);
    }
  }

  return {
    add({ id, credit, gotHeaders }) {
      streams.set(id, { credit, gotHeaders });
      if (streams.size > maxStreams) {
        const oldest = streams.keys().next().value as number;
        streams.delete(oldest);
        highestEvictedId = Math.max(highestEvictedId, oldest);
      }
    },
    classifyData(streamId, length, end) {
      const stream = streams.get(streamId);
      if (!stream) {
        return classifyUntracked(streamId);
      }
      stream.credit -= length;
      deleteIfEnded(streamId, end);
      return stream.credit < 0 || (length === 0 && !end) ? "surplus" : "expected";
    },
    classifyHeaders(streamId, end) {
      const stream = streams.get(streamId);
      if (!stream) {
        return classifyUntracked(streamId);
      }
      const surplus = stream.gotHeaders && !end;
      stream.gotHeaders = true;
      deleteIfEnded(streamId, end);
      return surplus ? "surplus" : "expected";
    },
    reset: (streamId) => deleteIfEnded(streamId, true),
    size: () => streams.size,
  };
}
