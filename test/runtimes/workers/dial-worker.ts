// A Worker that connects to the requested URL, performs the requested actions, and responds with the stream's events.

import { CallFailure } from "../../../src/transport/call-failure.ts";
import type { ByteStream } from "../../../src/transport/dial/byte-stream.ts";
import { dialWorkerd } from "../../../src/transport/dial/workerd.ts";

/** An action on the stream: write this number of bytes, `end` or `destroy`. */
export type StreamAction = number | "end" | "destroy";

export interface DialScript {
  url: string;
  /** Actions to perform immediately. */
  first?: StreamAction[];
  /** Actions to perform on the first event of each kind. */
  on?: Partial<Record<"open" | "drain" | "bytes" | "close", StreamAction[]>>;
  /** Time to wait for the stream to close before responding. Default 2,000. */
  withinMs?: number;
  /** Time that the request stays open after the stream closes, to catch late events. Default 50. */
  lingerMs?: number;
}

export interface DialResult {
  /** The events that the stream emitted. */
  words: string[];
  /** The return values of `write`. */
  writes: boolean[];
  /** Number of written buffers that the stream has released. */
  taken: number;
  /** The error message. */
  failure?: string | undefined;
}

const problems: string[] = [];
addEventListener("unhandledrejection", (event) => problems.push(String(event.reason?.stack ?? event.reason)));
addEventListener("error", (event) => problems.push(event.message));

function dial({ url, first = [], on = {}, withinMs = 2_000, lingerMs = 50 }: DialScript): Promise<DialResult> {
  return new Promise((resolve) => {
    const result: DialResult = { words: [], writes: [], taken: 0 };
    const done = new Set<string>();
    let written: Uint8Array[] = [];
    const pollTimer = setInterval(() => {
      if (stream.isFlushed()) {
        result.taken += written.length;
        // Overwrites the buffers, so that the peer detects any that were released too early.
        written.forEach((bytes) => void bytes.fill(255));
        written = [];
      }
    }, 1);
    const end = () => {
      clearInterval(pollTimer);
      resolve(result);
    };
    const act = (actions: StreamAction[]) => {
      const eventCount = result.words.length;
      for (const action of actions) {
        if (action === "end" || action === "destroy") {
          stream[action]();
        } else {
          const bytes = new Uint8Array(action);
          written.push(bytes);
          result.writes.push(stream.write(bytes));
        }
      }
      if (result.words.length > eventCount) {
        result.words.push("event emitted synchronously during a call");
      }
    };
    const record = (event: string, kind: keyof NonNullable<DialScript["on"]>) => {
      result.words.push(event);
      if (!done.has(kind)) {
        done.add(kind);
        act(on[kind] ?? []);
      }
    };
    const stream: ByteStream = dialWorkerd(url, undefined, {
      onOpen: () => record("open", "open"),
      onBytes: (bytes) => record(`bytes ${new TextDecoder().decode(bytes)}`, "bytes"),
      onDrain: () => record("drain", "drain"),
      onClose(failure) {
        result.failure = failure?.message;
        record(`close ${failure instanceof CallFailure ? failure.kind : failure}`, "close");
        setTimeout(end, lingerMs);
      },
    });
    if (result.words.length > 0) {
      result.words.push("event emitted before dialWorkerd() returned");
    }
    act(first);
    setTimeout(end, withinMs);
  });
}

// Workers cannot open sockets outside a request.
let atStart: DialResult | undefined;
const stream = dialWorkerd("http://nobody.invalid:6650", undefined, {
  onOpen() {},
  onBytes() {},
  onDrain() {},
  onClose(failure) {
    atStart = { words: [`close ${failure?.kind}`], writes: [], taken: 0, failure: failure?.message };
  },
});
stream.write(new Uint8Array(1));
stream.end();
stream.destroy();

export default {
  async fetch(request: Request): Promise<Response> {
    if (request.method === "GET") {
      return Response.json(problems);
    }
    const dialing = (await request.json()) as DialScript;
    return Response.json(dialing.url === "at start" ? atStart : await dial(dialing));
  },
};
