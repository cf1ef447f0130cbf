import process from "node:process";
import { everything, gunzipped, open } from "../input.ts";
import type { Line } from "./lines.ts";
import { type BlankLines, type InputFormat, messagesOf } from "./messages.ts";

/** The input from which messages are read. */
export interface Source {
  name: string;
  /** The noun for one item in error messages, such as "line" or "value". */
  unit: string;
  groups: AsyncIterable<Line[]>;
  /** Returns the fraction of the input, from 0 to 1, that the given number of lines represents, if known. */
  share(lines: number): number | undefined;
  /** Whether the input can be resumed with `--from-line`. */
  canGoOn: boolean;
  readonly blank: BlankLines;
}

/** Opens a file or standard input as a source of lines, records or JSON values. */
export async function readSource(file: string, reading: InputFormat): Promise<Source> {
  const input = await open(file);
  if (file === "-" && process.stdin.isTTY) {
    reading.say("type one message per line; press Ctrl-D to finish");
  }
  const blank = { skipped: 0, sent: 0 };
  // Files are read ahead in large chunks, so progress is estimated from both the bytes and the lines read so far.
  const read = { bytes: 0, lines: 0 };
  const raw = counted(input.chunks, ({ length }) => (read.bytes += length));
  let { size } = input;
  // The decompressed size of gzip input is unknown.
  const chunks = reading.encoding === "binary" ? raw : gunzipped(input.name, raw, () => (size = undefined));
  const groups = counted(messagesOf({ ...input, chunks }, reading, blank), ({ length }) => (read.lines += length));
  return {
    name: input.name,
    unit: reading.format === "json" ? "value" : "line",
    // Read the start of a file now, to report format errors early. Standard input may not have data yet.
    groups: file === "-" ? groups : await begun(groups),
    canGoOn: true,
    share: (lines) => size && Math.min(1, (read.bytes / size) * (lines / read.lines)),
    blank,
  };
}

async function* counted<T extends ArrayLike<unknown>>(
  items: AsyncIterable<T>,
  count: (item: T) => void,
): AsyncGenerator<T> {
  for await (const item of items) {
    count(item);
    yield item;
  }
}

async function begun(source: AsyncGenerator<Line[]>): Promise<AsyncGenerator<Line[]>> {
  let first = await source.next();
  while (first.value?.length === 0) {
    first = await source.next();
  }
  return (async function* () {
    if (!first.done) {
      yield first.value;
      yield* source;
    }
  })();
}

/** A source of complete messages that need no splitting: `--message` values or `--file` contents. */
export function wholeSource(name: string, unit: string, parts: readonly (() => Promise<Uint8Array>)[]): Source {
  let begun = 0;
  async function* groups(): AsyncGenerator<Line[]> {
    for (const part of parts) {
      const number = ++begun;
      const line = { number, end: "", data: new Uint8Array() };
      yield [
        await part().then(
          (data) => ({ ...line, data }),
          (problem: Error) => ({ ...line, problem }),
        ),
      ];
    }
  }
  return {
    name,
    unit,
    groups: groups(),
    canGoOn: false,
    share: (lines) => lines / parts.length,
    blank: { skipped: 0, sent: 0 },
  };
}

/** Reads a whole file, unchanged, as one payload. */
export async function wholeFile(file: string, maxBytes: number): Promise<Uint8Array> {
  const { chunks } = await open(file);
  return everything(chunks, maxBytes);
}
