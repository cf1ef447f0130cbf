import process from "node:process";
import { gunzipIfCompressed, open, readAll } from "../input.ts";
import type { Line } from "./lines.ts";
import { type BlankLineCounts, type InputFormat, splitMessages } from "./messages.ts";

/** The input from which messages are read. */
export interface Source {
  name: string;
  /** The noun for one item in error messages, such as "line" or "value". */
  unit: string;
  groups: AsyncIterable<Line[]>;
  /** Returns the fraction of the input, from 0 to 1, that the given number of lines represents, if known. */
  progressAt(lines: number): number | undefined;
  /** Whether the input can be resumed with `--from-line`. */
  isResumable: boolean;
  /** The value of `--from-line`. */
  fromLine?: number;
  /** Whether the input is a pipe or a terminal, whose lines cannot be read again. */
  isStream: boolean;
  readonly blankLines: BlankLineCounts;
}

/** Opens a file or standard input as a source of lines, records or JSON values. */
export async function readSource(file: string, options: InputFormat): Promise<Source> {
  const input = await open(file);
  if (file === "-" && process.stdin.isTTY) {
    options.log("type one message per line; press Ctrl-D to finish");
  }
  const blankLines = { skipped: 0, sent: 0 };
  // Files are read ahead in large chunks, so progress is estimated from both the bytes and the lines read so far.
  const totals = { bytes: 0, lines: 0 };
  const raw = tap(input.chunks, ({ length }) => (totals.bytes += length));
  let { size } = input;
  // The decompressed size of gzip input is unknown.
  const chunks = options.encoding === "binary" ? raw : gunzipIfCompressed(input.name, raw, () => (size = undefined));
  const groups = tap(
    splitMessages({ ...input, chunks }, options, blankLines),
    ({ length }) => (totals.lines += length),
  );
  return {
    name: input.name,
    unit: options.format === "json" ? "value" : "line",
    // Read the start of a file now, to report format errors early. Standard input may not have data yet.
    groups: file === "-" ? groups : await prefetchFirst(groups),
    isResumable: true,
    fromLine: options.fromLine,
    isStream: input.size === undefined,
    progressAt: (lines) => size && Math.min(1, (totals.bytes / size) * (lines / totals.lines)),
    blankLines,
  };
}

async function* tap<T extends ArrayLike<unknown>>(
  items: AsyncIterable<T>,
  onItem: (item: T) => void,
): AsyncGenerator<T> {
  for await (const item of items) {
    onItem(item);
    yield item;
  }
}

async function prefetchFirst(source: AsyncGenerator<Line[]>): Promise<AsyncGenerator<Line[]>> {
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
export function createMessageSource(name: string, unit: string, parts: readonly (() => Promise<Uint8Array>)[]): Source {
  let count = 0;
  async function* groups(): AsyncGenerator<Line[]> {
    for (const part of parts) {
      const number = ++count;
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
    isResumable: false,
    isStream: false,
    progressAt: (lines) => lines / parts.length,
    blankLines: { skipped: 0, sent: 0 },
  };
}

/** Reads a whole file, unchanged, as one payload. */
export async function readWholeFile(file: string, maxBytes: number): Promise<Uint8Array> {
  const { chunks } = await open(file);
  return readAll(chunks, maxBytes);
}
