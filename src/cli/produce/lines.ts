import { Buffer } from "node:buffer";
import type { SchemaOfLine } from "../consume/line-schemas.ts";
import { tooLong } from "../input.ts";

/** What becomes a message, unless there is a problem with it. */
export interface Line {
  readonly data: Uint8Array;
  /** Its number, from 1. Of several lines that are one record, the first one's. */
  readonly number: number;
  /** What stands between it and the next one. */
  readonly end: string;
  /** Why it cannot be sent. */
  readonly problem?: Error;
  /** What it says of its message, besides the payload. */
  readonly key?: string | undefined;
  readonly attributes?: Readonly<Record<string, string>>;
  readonly schema?: SchemaOfLine | undefined;
  readonly time?: string | undefined;
}

export interface LineOptions {
  /** What ends a line. Default: LF or CRLF, and CR in a text that has no LF. */
  delimiter?: Uint8Array | undefined;
  /** What is longer is given as a problem, as soon as that is known, and the rest of it is passed over. */
  maxBytes?: number | undefined;
  /** Whether an LF in quotes says nothing of how lines end, as in CSV. */
  hasQuotes?: boolean | undefined;
}

/** After so many bytes without an LF, a text with a CR in it is one of an old Mac. */
const oldMacBytes = 65_536;
const lf = Uint8Array.of(0x0a);
const cr = Uint8Array.of(0x0d);

/**
 * The lines of a stream of bytes, without their ends, as bytes: what is no UTF-8 stays as it is. An empty line is a
 * line; after a last end there is none. They come in groups, as they are read, and are views: a caller that keeps one beyond
 * its group copies it.
 */
export async function* lines(
  chunks: AsyncIterable<Uint8Array>,
  { delimiter, maxBytes = Number.POSITIVE_INFINITY, hasQuotes = false }: LineOptions = {},
): AsyncGenerator<Line[]> {
  const held = createHeld();
  let end = delimiter ?? lf;
  let isKnown = delimiter !== undefined;
  let count = 0;
  // Whether what is held goes on with a line that was too long.
  let passing = false;
  // Whether a quotation mark is open, as long as the end is not known.
  let inQuotes = false;

  const lineOf = (data: Uint8Array, between: string): Line =>
    data.length > maxBytes
      ? { data: new Uint8Array(), number: ++count, end: between, problem: tooLong(maxBytes) }
      : { data, number: ++count, end: between };

  /** The lines that end in what is held, of which an end may begin at `from`. */
  function cut(from: number): Line[] {
    const found: Line[] = [];
    const text = held.bytes();
    const wanted = end.length === 1 ? (end[0] as number) : end;
    const between = Buffer.from(end).toString("latin1");
    let start = 0;
    for (let at = text.indexOf(wanted, from); at >= 0; at = text.indexOf(wanted, start)) {
      const returns = delimiter === undefined && end === lf && at > start && text[at - 1] === 0x0d;
      if (!passing) {
        found.push(lineOf(text.subarray(start, returns ? at - 1 : at), returns ? "\r\n" : between));
      }
      passing = false;
      start = at + end.length;
    }
    held.drop(start);
    return found;
  }

  function hasLf(chunk: Uint8Array): boolean {
    if (!hasQuotes) {
      return chunk.includes(0x0a);
    }
    return chunk.some((byte) => {
      inQuotes = inQuotes !== (byte === 0x22);
      return byte === 0x0a && !inQuotes;
    });
  }

  /** Whether the text turns out to have another end than was thought: there is no LF so far. */
  function isOldMac(chunk: Uint8Array, isAll: boolean): boolean {
    if (!isKnown && hasLf(chunk)) {
      isKnown = true;
    }
    if (isKnown || !(isAll || held.bytes().length > oldMacBytes)) {
      return false;
    }
    // The last one may be half of a CRLF.
    const text = held.bytes().subarray(0, isAll ? undefined : -1);
    const hasCr = text.includes(0x0d) && text.some((byte, i) => byte === 0x0d && text[i + 1] !== 0x0a);
    isKnown = hasCr || hasQuotes;
    return hasCr;
  }

  for await (const chunk of chunks) {
    const searched = Math.max(0, held.bytes().length - end.length + 1);
    held.add(chunk);
    let from = isKnown ? searched : 0;
    if (isOldMac(chunk, false)) {
      end = cr;
      from = 0;
    }
    // An LF in quotes may yet turn out to be none that ends a line.
    const group = isKnown || !hasQuotes ? cut(from) : [];
    const rest = held.bytes();
    if (rest.length > maxBytes) {
      if (!passing) {
        group.push(lineOf(rest, ""));
      }
      passing = true;
      // An end may have begun.
      held.drop(rest.length - end.length + 1);
    }
    yield group;
  }
  if (isOldMac(new Uint8Array(), true)) {
    end = cr;
  }
  yield cut(0);
  const last = held.bytes();
  if (last.length > 0 && !passing) {
    yield [lineOf(last, "")];
  }
}

/** Bytes that are added behind, and dropped in front. Views of them hold until more are added. */
function createHeld(): { bytes(): Buffer; add(chunk: Uint8Array): void; drop(length: number): void } {
  let room = Buffer.alloc(131_072);
  let from = 0;
  let to = 0;
  return {
    bytes: () => room.subarray(from, to),
    add(chunk) {
      const size = to - from + chunk.length;
      if (size > room.length) {
        const more = Buffer.alloc(2 * size);
        more.set(room.subarray(from, to));
        room = more;
      } else {
        room.copyWithin(0, from, to);
      }
      from = 0;
      to = size;
      room.set(chunk, size - chunk.length);
    },
    drop(length) {
      from += length;
    },
  };
}

/** A character a byte, which is enough to find those that matter. */
export function latin1(data: Uint8Array): string {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("latin1");
}
