import { Buffer } from "node:buffer";
import type { SchemaOfLine } from "../consume/line-schemas.ts";
import { tooLong } from "../input.ts";

/** A unit of input that becomes one message, unless `problem` is set. */
export interface Line {
  readonly data: Uint8Array;
  /** The 1-based line number. For a multi-line record, the number of its first line. */
  readonly number: number;
  /** The line terminator. */
  readonly end: string;
  /** The reason why the line cannot be sent. */
  readonly problem?: Error;
  /** Called when the broker has acknowledged the line. */
  readonly onSent?: (() => void) | undefined;
  /** Message metadata, from a line of `danube consume --json` output. */
  readonly key?: string | undefined;
  readonly attributes?: Readonly<Record<string, string>>;
  readonly schema?: SchemaOfLine | undefined;
  readonly time?: string | undefined;
}

export interface LineOptions {
  /** The line terminator. Default: LF or CRLF, or CR if the input has no LF. */
  delimiter?: Uint8Array | undefined;
  /** Maximum line length in bytes. A longer line is reported as soon as it exceeds the limit, and then skipped. */
  maxBytes?: number | undefined;
  /** Whether to ignore line feeds inside quotes when detecting the line terminator. Required for CSV. */
  hasQuotes?: boolean | undefined;
}

/** If this many bytes of input contain a CR but no LF, the input is assumed to have classic Mac OS line endings. */
const oldMacBytes = 65_536;
const lf = Uint8Array.of(0x0a);
const cr = Uint8Array.of(0x0d);

/**
 * Splits a byte stream into lines without their terminators. Invalid UTF-8 and empty lines are preserved; a final
 * terminator does not start another line. Lines are yielded in groups as they are read. Each line is a view of a reused
 * buffer, so the caller must copy any line that it still needs after requesting the next group.
 */
export async function* lines(
  chunks: AsyncIterable<Uint8Array>,
  { delimiter, maxBytes = Number.POSITIVE_INFINITY, hasQuotes = false }: LineOptions = {},
): AsyncGenerator<Line[]> {
  const held = createHeld();
  let end = delimiter ?? lf;
  let isKnown = delimiter !== undefined;
  let count = 0;
  // Whether the buffered bytes belong to an oversized line that is being skipped.
  let passing = false;
  // Whether the scan is inside quotes. Tracked only until the terminator is known.
  let inQuotes = false;

  const lineOf = (data: Uint8Array, between: string): Line =>
    data.length > maxBytes
      ? { data: new Uint8Array(), number: ++count, end: between, problem: tooLong(maxBytes) }
      : { data, number: ++count, end: between };

  /** Removes the complete lines from the buffer. The search for a terminator starts at `from`. */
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

  /** Checks whether the input uses CR as its line terminator, which is assumed if it contains a CR but no LF. */
  function isOldMac(chunk: Uint8Array, isAll: boolean): boolean {
    if (!isKnown && hasLf(chunk)) {
      isKnown = true;
    }
    if (isKnown || !(isAll || held.bytes().length > oldMacBytes)) {
      return false;
    }
    // The last byte may be the first half of a CRLF.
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
    // Do not split yet if the LFs so far may all be inside quotes.
    const group = isKnown || !hasQuotes ? cut(from) : [];
    const rest = held.bytes();
    if (rest.length > maxBytes) {
      if (!passing) {
        group.push(lineOf(rest, ""));
      }
      passing = true;
      // Keep the bytes that may be the start of a multi-byte terminator.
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

/** Creates a byte queue. A view returned by `bytes` stays valid until the next call to `add`. */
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

/** Decodes one character per byte, which is enough to find ASCII quotes and separators. */
export function latin1(data: Uint8Array): string {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("latin1");
}
