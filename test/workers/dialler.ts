// A Worker that connects to the requested URL, performs the requested actions, and responds with the stream's events.

import { CallFailure } from "../../src/transport/call-failure.ts";
import type { ByteStream } from "../../src/transport/dial/byte-stream.ts";
import { dialWorkerd } from "../../src/transport/dial/workerd.ts";

/** An action on the stream: write this number of bytes, `end` or `destroy`. */
export type Deed = number | "end" | "destroy";

export interface Dialling {
  url: string;
  /** Actions to perform immediately. */
  first?: Deed[];
  /** Actions to perform on the first event of each kind. */
  on?: Partial<Record<"open" | "drain" | "bytes" | "close", Deed[]>>;
  /** Time to wait for the stream to close before responding. Default 2,000. */
  withinMs?: number;
  /** Time that the request stays open after the stream closes, to catch late events. Default 50. */
  lingerMs?: number;
}

export interface Told {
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

function dial({ url, first = [], on = {}, withinMs = 2_000, lingerMs = 50 }: Dialling): Promise<Told> {
  return new Promise((resolve) => {
    const told: Told = { words: [], writes: [], taken: 0 };
    const done = new Set<string>();
    let written: Uint8Array[] = [];
    const looking = setInterval(() => {
      if (stream.isTaken()) {
        told.taken += written.length;
        // Overwrites the buffers, so that the peer detects any that were released too early.
        written.forEach((bytes) => void bytes.fill(255));
        written = [];
      }
    }, 1);
    const end = () => {
      clearInterval(looking);
      resolve(told);
    };
    const act = (deeds: Deed[]) => {
      const words = told.words.length;
      for (const deed of deeds) {
        if (deed === "end" || deed === "destroy") {
          stream[deed]();
        } else {
          const bytes = new Uint8Array(deed);
          written.push(bytes);
          told.writes.push(stream.write(bytes));
        }
      }
      if (told.words.length > words) {
        told.words.push("event emitted synchronously during a call");
      }
    };
    const tell = (word: string, kind: keyof NonNullable<Dialling["on"]>) => {
      told.words.push(word);
      if (!done.has(kind)) {
        done.add(kind);
        act(on[kind] ?? []);
      }
    };
    const stream: ByteStream = dialWorkerd(url, undefined, {
      onOpen: () => tell("open", "open"),
      onBytes: (bytes) => tell(`bytes ${new TextDecoder().decode(bytes)}`, "bytes"),
      onDrain: () => tell("drain", "drain"),
      onClose(failure) {
        told.failure = failure?.message;
        tell(`close ${failure instanceof CallFailure ? failure.kind : failure}`, "close");
        setTimeout(end, lingerMs);
      },
    });
    if (told.words.length > 0) {
      told.words.push("event emitted before dialWorkerd() returned");
    }
    act(first);
    setTimeout(end, withinMs);
  });
}

// Workers cannot open sockets outside a request.
let atStart: Told | undefined;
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
    const dialling = (await request.json()) as Dialling;
    return Response.json(dialling.url === "at start" ? atStart : await dial(dialling));
  },
};
