// A Worker that dials what a request names, does as it says, and answers with what it was told.

import { CallFailure } from "../../src/transport/call-failure.ts";
import type { ByteStream } from "../../src/transport/dial/byte-stream.ts";
import { dialWorkerd } from "../../src/transport/dial/workerd.ts";

/** What to do when a word is told: bytes to write by their number, `end` or `destroy`. */
export type Deed = number | "end" | "destroy";

export interface Dialling {
  url: string;
  /** Done at once. */
  first?: Deed[];
  /** Done when the first word of that kind is told. */
  on?: Partial<Record<"open" | "drain" | "bytes" | "close", Deed[]>>;
  /** When it is looked at, if it has not ended before. Default 2,000. */
  withinMs?: number;
  /** How long the request goes on after the end: whatever is told then is told too late. Default 50. */
  lingerMs?: number;
}

export interface Told {
  /** What the dialler told. */
  words: string[];
  /** What `write` gave. */
  writes: boolean[];
  /** How many of the writes were on their way. */
  taken: number;
  /** The failure's text. */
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
        // Whoever looks at them still sees it.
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
        told.words.push("told while it was spoken to");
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
      told.words.push("told before the dialler returned");
    }
    act(first);
    setTimeout(end, withinMs);
  });
}

// Outside of a request, Workers have no sockets.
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
