import type { Stream } from "./stream.ts";

/** Classification of a frame on a closed stream. */
export type Late =
  /** The frame could have been in flight when the stream was reset. */
  | "expected"
  /** The peer has sent more frames or data than could have been in flight when the stream was reset. */
  | "surplus"
  /** The stream was not reset, but ended normally. */
  | "never";

/** Tracks the streams that we reset. Frames that were in flight may still arrive on them (RFC 9113 §5.1). */
export interface GivenUp {
  add(stream: Pick<Stream<unknown>, "id" | "credit" | "gotHeaders">): void;
  /** Classifies a DATA frame on a closed stream. `end` is its END_STREAM flag. */
  data(streamId: number, length: number, end: boolean): Late;
  /** Classifies a header block on a closed stream. */
  headers(streamId: number, end: boolean): Late;
  /** Records a RST_STREAM frame from the peer. */
  reset(streamId: number): void;
  size(): number;
}

/** Creates a tracker for reset streams. If the number of streams exceeds `most`, the oldest stream is evicted. */
export function createGivenUp(most = 10_000): GivenUp {
  // Each stream may have a whole response in flight, up to the size of its window.
  const streams = new Map<number, { credit: number; gotHeaders: boolean }>();
  // The highest stream ID that has been evicted.
  let forgotten = 0;

  function unknown(streamId: number): Late {
    return streamId <= forgotten ? "surplus" : "never";
  }

  function done(streamId: number, end: boolean): void {
    if (end) {
      streams.delete(streamId);
    }
  }

  return {
    add({ id, credit, gotHeaders }) {
      streams.set(id, { credit, gotHeaders });
      if (streams.size > most) {
        const oldest = streams.keys().next().value as number;
        streams.delete(oldest);
        forgotten = Math.max(forgotten, oldest);
      }
    },
    data(streamId, length, end) {
      const stream = streams.get(streamId);
      if (!stream) {
        return unknown(streamId);
      }
      stream.credit -= length;
      done(streamId, end);
      return stream.credit < 0 || (length === 0 && !end) ? "surplus" : "expected";
    },
    headers(streamId, end) {
      const stream = streams.get(streamId);
      if (!stream) {
        return unknown(streamId);
      }
      const surplus = stream.gotHeaders && !end;
      stream.gotHeaders = true;
      done(streamId, end);
      return surplus ? "surplus" : "expected";
    },
    reset: (streamId) => done(streamId, true),
    size: () => streams.size,
  };
}
