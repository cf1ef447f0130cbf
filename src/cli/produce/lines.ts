import { Buffer } from "node:buffer";
import type { DumpedSchema } from "../consume/dump-schemas.ts";
import { tooLargeError } from "../input.ts";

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
  readonly schema?: DumpedSchema | undefined;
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
const crDetectionBytes = 65_536;
const lf = Uint8Array.of(0x0a);
const cr = Uint8Array.of(0x0d);

/**
 * Splits a byte stream into lines without their terminators. Invalid UTF-8 and empty lines are preserved; a final
 * terminator does not start another line. Lines are yielded in groups as they are read. Each line is a view of a reused
 * buffer, so the caller must copy any line that it still needs after requesting the next group.
 */
export async function* splitLines(
  chunks: AsyncIterable<Uint8Array>,
  { delimiter, maxBytes = Number.POSITIVE_INFINITY, hasQuotes = false }: LineOptions = {},
): AsyncGenerator<Line[]> {
  const queue = createByteQueue();
  let terminator = delimiter ?? lf;
  let isTerminatorKnown = delimiter !== undefined;
  let count = 0;
  // Whether the buffered bytes belong to an oversized line that is being skipped.
  let isSkipping = false;
  // Whether the scan is inside quotes. Tracked only until the terminator is known.
  let inQuotes = false;

  const createLine = (data: Uint8Array, lineEnding: string): Line =>
    data.length > maxBytes
      ? { data: new Uint8Array(), number: ++count, end: lineEnding, problem: tooLargeError(maxBytes) }
      : { data, number: ++count, end: lineEnding };

  /** Removes the complete lines from the buffer. The search for a terminator starts at `from`. */
  function takeLines(from: number): Line[] {
    const lines: Line[] = [];
    const text = queue.bytes();
    const needle = terminator.length === 1 ? (terminator[0] as number) : terminator;
    const lineEnding = Buffer.from(terminator).toString("latin1");
    let start = 0;
    for (let index = text.indexOf(needle, from); index >= 0; index = text.indexOf(needle, start)) {
      const isCrlf = delimiter === undefined && terminator === lf && index > start && text[index - 1] === 0x0d;
      if (!isSkipping) {
        lines.push(createLine(text.subarray(start, isCrlf ? index - 1 : index), isCrlf ? "\r\n" : lineEnding));
      }
      isSkipping = false;
      start = index + terminator.length;
    }
    queue.drop(start);
    return lines;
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
  function usesCrEndings(chunk: Uint8Array, isAtEnd: boolean): boolean {
    if (!isTerminatorKnown && hasLf(chunk)) {
      isTerminatorKnown = true;
    }
    if (isTerminatorKnown || !(isAtEnd || queue.bytes().length > crDetectionBytes)) {
      return false;
    }
    // The last byte may be the first half of a CRLF.
    const text = queue.bytes().subarray(0, isAtEnd ? undefined : -1);
    const hasCr = text.includes(0x0d) && text.some((byte, i) => byte === 0x0d && text[i + 1] !== 0x0a);
    isTerminatorKnown = hasCr || hasQuotes;
    return hasCr;
  }

  for await (const chunk of chunks) {
    const searched = Math.max(0, queue.bytes().length - terminator.length + 1);
    queue.add(chunk);
    let from = isTerminatorKnown ? searched : 0;
    if (usesCrEndings(chunk, false)) {
      terminator = cr;
      from = 0;
    }
    // Do not split yet if the LFs so far may all be inside quotes.
    const group = isTerminatorKnown || !hasQuotes ? takeLines(from) : [];
    const rest = queue.bytes();
    if (rest.length > maxBytes) {
      if (!isSkipping) {
        group.push(createLine(rest, ""));
      }
      isSkipping = true;
      // Keep the bytes that may be the start of a multi-byte terminator.
      queue.drop(rest.length - terminator.length + 1);
    }
    yield group;
  }
  if (usesCrEndings(new Uint8Array(), true)) {
    terminator = cr;
  }
  yield takeLines(0);
  const last = queue.bytes();
  if (last.length > 0 && !isSkipping) {
    yield [createLine(last, "")];
  }
}

/** Creates a byte queue. A view returned by `bytes` stays valid until the next call to `add`. */
function createByteQueue(): { bytes(): Buffer; add(chunk: Uint8Array): void; drop(length: number): void } {
  let buffer = Buffer.alloc(131_072);
  let from = 0;
  let to = 0;
  return {
    bytes: () => buffer.subarray(from, to),
    add(chunk) {
      const size = to - from + chunk.length;
      if (size > buffer.length) {
        const grown = Buffer.alloc(2 * size);
        grown.set(buffer.subarray(from, to));
        buffer = grown;
      } else {
        buffer.copyWithin(0, from, to);
      }
      from = 0;
      to = size;
      buffer.set(chunk, size - chunk.length);
    },
    drop(length) {
      from += length;
    },
  };
}

/** Decodes one character per byte, which is enough to find ASCII quotes and separators. */
export function decodeLatin1(data: Uint8Array): string {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("latin1");
}
