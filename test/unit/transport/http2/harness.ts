import {
  createConnection,
  type Http2Connection,
  type Http2ConnectionOptions,
} from "../../../../src/transport/http2/connection.ts";
import { ConnectionError, StreamError, type StreamFailure } from "../../../../src/transport/http2/failures.ts";
import { createDecoder } from "../../../../src/transport/http2/hpack/decoder.ts";
import type { HpackError } from "../../../../src/transport/http2/hpack/hpack-error.ts";
import type { Stream } from "../../../../src/transport/http2/stream.ts";
import {
  type Frame,
  join,
  latin1,
  parse,
  prefaceText,
  settings,
  settingsAck,
  summarizeFrame,
} from "../../../support/http2-frames.ts";

/** A request under test. Its header block is arbitrary bytes, not HPACK. */
export interface Call {
  stream: Stream<Uint8Array>;
  /** The events of the call, in order. */
  events: string[];
  received: Uint8Array[];
  failure: StreamFailure | undefined;
}

interface CallOptions {
  more?: boolean;
  head?: Uint8Array;
  consume?: boolean;
  flow?: object;
}

export interface Harness {
  connection: Http2Connection<Uint8Array>;
  /** Delivers bytes from the peer. */
  feed(...bytes: Uint8Array[]): void;
  /** Returns the frames sent since the last call. */
  frames(): Frame[];
  /** Like `frames`, but returns summaries. */
  sent(): string[];
  /** Starts a request. With `more`, the body continues in later writes. */
  call(body?: Uint8Array | undefined, options?: CallOptions): Call;
  /** Connection events: begin, draining, end and table sizes. */
  events: string[];
  clock: { ms: number };
  /** Advances the clock by `ms` and runs the timers that are due. */
  wait(ms: number): void;
  /** Number of pending timers. */
  delayed(): number;
  /** `isWritable` is the return value of `write`: whether the socket accepts more data. */
  socket: { isWritable: boolean; ended: number; bytes: number };
}

const head: Uint8Array = Uint8Array.of(0x82);

/** Creates a connection whose peer the test controls. `greeted`: start after the SETTINGS exchange. */
export function harness(options: Partial<Http2ConnectionOptions<Uint8Array>> = {}, greeted = true): Harness {
  const decoder = createDecoder({ maxTableSize: 0, maxListSize: 1 << 16 });
  const scheduled: (() => void)[] = [];
  let delayed: { at: number; work(): void }[] = [];
  const events: string[] = [];
  const clock = { ms: 0 };
  const socket = { isWritable: true, ended: 0, bytes: 0 };
  const written: Uint8Array[] = [];
  let rest: Uint8Array = new Uint8Array(0);
  let hasStarted = false;
  let hasSettings = false;

  const connection = createConnection<Uint8Array>({
    write(bytes) {
      written.push(bytes);
      socket.bytes += bytes.length;
      return socket.isWritable;
    },
    isFlushed: () => written.length === 0,
    end: () => void socket.ended++,
    schedule: (callback) => void scheduled.push(callback),
    delay(callback, ms) {
      const timer = { at: clock.ms + ms, work: callback };
      delayed.push(timer);
      return () => {
        delayed = delayed.filter((other) => other !== timer);
      };
    },
    encodeHead: (block) => block,
    onHeaderTableSize: (bytes) => void events.push(`table ${bytes}`),
    decodeFields(bytes, from, end) {
      try {
        return decoder.decode(bytes, from, end);
      } catch (error) {
        throw (error as HpackError).code === "LIST_TOO_LARGE"
          ? new StreamError(0xb, "long")
          : new ConnectionError(0x9, "no HPACK");
      }
    },
    onSettings() {
      if (!hasSettings) {
        hasSettings = true;
        events.push("begin");
      }
    },
    onDraining: () => void events.push("draining"),
    onEnd: (failure) =>
      void events.push(`end ${failure instanceof ConnectionError ? failure.code : (failure?.name ?? "")}`),
    now: () => clock.ms,
    ...options,
  });

  function frames(): Frame[] {
    for (const callback of scheduled.splice(0)) {
      callback();
    }
    let bytes = join(rest, ...written);
    // Clear only after reading, so that the bytes are read as late as a real socket may read them.
    written.length = 0;
    if (!hasStarted && bytes.length >= prefaceText.length) {
      hasStarted = true;
      if (latin1(bytes.subarray(0, prefaceText.length)) !== prefaceText) {
        throw new Error("missing connection preface");
      }
      bytes = bytes.slice(prefaceText.length);
    }
    const parsed = parse(bytes);
    rest = parsed.rest;
    return parsed.frames;
  }

  function call(
    body: Uint8Array | undefined = undefined,
    { more = false, head: block = head, consume = true, flow }: CallOptions = {},
  ): Call {
    const call: Call = { stream: undefined as never, events: [], received: [], failure: undefined };
    call.stream = connection.request(
      block,
      body,
      more,
      {
        onHeaders: (fields, end) => void call.events.push(`headers ${fields.join(" ")}${end ? " end" : ""}`),
        onData(bytes, end) {
          call.received.push(bytes);
          call.events.push(`data ${bytes.length}${end ? " end" : ""}`);
          if (consume) {
            connection.consume(call.stream, bytes.length);
          }
        },
        onDrain: () => void call.events.push("drain"),
        onFailure(failure) {
          call.failure = failure;
          call.events.push(`failed ${failure.kind} ${failure.code ?? ""}`.trim());
        },
      },
      flow,
    );
    return call;
  }

  if (greeted) {
    connection.receive(join(settings(), settingsAck));
    frames();
    events.length = 0;
  }
  return {
    connection,
    feed: (...bytes) => connection.receive(join(...bytes)),
    frames,
    sent: () => frames().map(summarizeFrame),
    call,
    events,
    clock,
    wait(ms) {
      clock.ms += ms;
      const due = delayed.filter(({ at }) => at <= clock.ms);
      delayed = delayed.filter(({ at }) => at > clock.ms);
      for (const { work } of due) {
        work();
      }
    },
    delayed: () => delayed.length,
    socket,
  };
}

/** Returns the response body of a call. */
export const body = (call: Call): string => latin1(join(...call.received));
