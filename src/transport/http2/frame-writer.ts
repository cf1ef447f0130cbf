import { writeUint32 } from "../../lib/bytes.ts";
import { frameHeaderBytes } from "./constants.ts";
import * as Flag from "./flag.ts";
import * as FrameType from "./frame-type.ts";

/** The client connection preface, which is sent before SETTINGS (§3.4). */
export const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/** Serializes frames. Frames written in one turn of the event loop are sent together. */
export interface FrameWriter {
  /** Writes the client connection preface (§3.4). */
  preface(): void;
  /** Writes a SETTINGS frame (§6.5). */
  settings(settings: readonly (readonly [id: number, value: number])[]): void;
  /** Writes a header block as a HEADERS frame and as many CONTINUATION frames as needed (§6.2, §6.10). */
  headers(streamId: number, block: Uint8Array, endStream: boolean, maxFrameSize: number): void;
  /** Writes part of `body` as a DATA frame (§6.1). `length` must not exceed the peer's maximum frame size. */
  data(streamId: number, body: Uint8Array, start: number, length: number, endStream: boolean): void;
  rstStream(streamId: number, code: number): void;
  settingsAck(): void;
  ping(payload: Uint8Array, ack: boolean): void;
  /** Writes a GOAWAY frame (§6.8). `lastStreamId` is the last processed peer-initiated stream, or 0 for a client. */
  goaway(code: number, lastStreamId?: number): void;
  windowUpdate(streamId: number, increment: number): void;
  /** Sends all buffered frames. */
  flush(): void;
}

/**
 * Size of the write buffer. It is larger than the typical output of one event loop turn, which is 64 messages of 1 KiB
 * plus framing.
 */
const arenaBytes = 131_072;

export interface FrameWriterOptions {
  /** Sends bytes, and may retain them until `isTaken()` is true. */
  send(bytes: Uint8Array): void;
  /** Whether all sent buffers can be reused. */
  isTaken(): boolean;
  /** Schedules a function to run at the end of the current turn of the event loop, or shortly after. */
  schedule(flush: () => void): void;
}

export function createFrameWriter({ send, isTaken, schedule }: FrameWriterOptions): FrameWriter {
  let arena = new Uint8Array(0);
  let from = 0;
  let at = 0;
  let scheduled = false;

  function flush(): void {
    scheduled = false;
    if (at > from) {
      const bytes = arena.subarray(from, at);
      from = at;
      send(bytes);
    }
  }

  /** Reserves the given number of bytes in the write buffer and schedules a flush. */
  function reserve(bytes: number): void {
    // Reuse the write buffer once it is free, to reduce garbage collection. An oversized buffer is not reused.
    if (from === at && at > 0 && arena.length === arenaBytes && isTaken()) {
      from = 0;
      at = 0;
    }
    if (at + bytes > arena.length) {
      const wasScheduled = scheduled;
      flush();
      scheduled = wasScheduled;
      arena = new Uint8Array(Math.max(arenaBytes, bytes));
      from = 0;
      at = 0;
    }
    if (!scheduled) {
      scheduled = true;
      schedule(flush);
    }
  }

  function uint32(value: number): void {
    writeUint32(arena, at, value);
    at += 4;
  }

  /** Reserves space for a frame and writes its header (§4.1). */
  function frame(type: number, flags: number, streamId: number, length: number): void {
    reserve(frameHeaderBytes + length);
    arena[at++] = length >>> 16;
    arena[at++] = length >>> 8;
    arena[at++] = length;
    arena[at++] = type;
    arena[at++] = flags;
    uint32(streamId);
  }

  /**
   * Appends bytes to the buffer. Avoids `subarray` for whole chunks, because creating a view costs more than copying a
   * small chunk.
   */
  function copy(bytes: Uint8Array, start: number, length: number): void {
    arena.set(start === 0 && length === bytes.length ? bytes : bytes.subarray(start, start + length), at);
    at += length;
  }

  return {
    preface() {
      reserve(preface.length);
      for (let i = 0; i < preface.length; i++) {
        arena[at++] = preface.charCodeAt(i);
      }
    },
    settings(settings) {
      frame(FrameType.settings, 0, 0, 6 * settings.length);
      for (const [id, value] of settings) {
        arena[at++] = id >>> 8;
        arena[at++] = id;
        uint32(value);
      }
    },
    headers(streamId, block, endStream, maxFrameSize) {
      const end = endStream ? Flag.endStream : 0;
      for (let start = 0; start === 0 || start < block.length; start += maxFrameSize) {
        const length = Math.min(maxFrameSize, block.length - start);
        const last = start + length === block.length ? Flag.endHeaders : 0;
        const type = start === 0 ? FrameType.headers : FrameType.continuation;
        frame(type, start === 0 ? end | last : last, streamId, length);
        copy(block, start, length);
      }
    },
    data(streamId, body, start, length, endStream) {
      frame(FrameType.data, endStream ? Flag.endStream : 0, streamId, length);
      copy(body, start, length);
    },
    rstStream(streamId, code) {
      frame(FrameType.rstStream, 0, streamId, 4);
      uint32(code);
    },
    settingsAck: () => frame(FrameType.settings, Flag.ack, 0, 0),
    ping(payload, ack) {
      frame(FrameType.ping, ack ? Flag.ack : 0, 0, 8);
      copy(payload, 0, 8);
    },
    goaway(code, lastStreamId = 0) {
      frame(FrameType.goaway, 0, 0, 8);
      uint32(lastStreamId);
      uint32(code);
    },
    windowUpdate(streamId, increment) {
      frame(FrameType.windowUpdate, 0, streamId, 4);
      uint32(increment);
    },
    flush,
  };
}
