import type { CallFailure } from "../../../../src/transport/call-failure.ts";
import type { ByteStreamListener, Dial } from "../../../../src/transport/dial/byte-stream.ts";
import { type Frame, join, parse, prefaceText, settings, summarizeFrame } from "../../../support/http2-frames.ts";

/** A dialled connection that the test controls. */
export interface FakeLine {
  /** Opens the connection. With `greet`, the peer sends its SETTINGS immediately. */
  open(greet?: boolean): void;
  /** Delivers bytes from the peer. */
  send(...bytes: Uint8Array[]): void;
  /** Closes the connection. */
  close(failure?: CallFailure): void;
  /** Returns the frames sent since the last call. */
  frames(): Frame[];
  sent(): string[];
  /** The socket operations that the session performed: `end`, `destroy`, `ref`, `unref`. */
  readonly done: string[];
}

export interface FakePeer {
  dial: Dial;
  readonly lines: FakeLine[];
  /** Opens the most recently dialled connection and sends the peer's SETTINGS. */
  accept(): FakeLine;
}

/** Creates a fake dialler whose sockets the test controls. */
export function fakePeer(): FakePeer {
  const lines: FakeLine[] = [];
  return {
    lines,
    dial(_, __, listener) {
      const { line, stream } = createLine(listener);
      lines.push(line);
      return stream;
    },
    accept() {
      const line = lines.at(-1) as FakeLine;
      line.open();
      return line;
    },
  };
}

function createLine(listener: ByteStreamListener) {
  const done: string[] = [];
  let written: Uint8Array[] = [];
  let greeted = false;
  let closed = false;

  const line: FakeLine = {
    done,
    open(greet = true) {
      listener.onOpen();
      if (greet) {
        listener.onBytes(settings());
      }
    },
    send: (...bytes) => listener.onBytes(join(...bytes)),
    close(failure) {
      if (!closed) {
        closed = true;
        listener.onClose(failure);
      }
    },
    frames() {
      const bytes = join(...written);
      written = [];
      const { frames } = parse(greeted ? bytes : bytes.slice(prefaceText.length));
      greeted ||= bytes.length > 0;
      return frames;
    },
    sent: () => line.frames().map(summarizeFrame),
  };
  const stream = {
    write(bytes: Uint8Array) {
      written.push(bytes);
      return true;
    },
    isFlushed: () => written.length === 0,
    end: () => void done.push("end"),
    destroy() {
      done.push("destroy");
      line.close();
    },
    ref: (enabled: boolean) => void done.push(enabled ? "ref" : "unref"),
  };
  return { line, stream };
}

/** Resolves after the work scheduled in this event loop turn has run. */
export const turn = (): Promise<void> => new Promise<void>((resolve) => setImmediate(resolve));
