import { Buffer } from "node:buffer";
import { peek, prepend } from "./peek.ts";
import { UsageError } from "./usage.ts";

const byteOrderMarks = { "utf-8": [0xef, 0xbb, 0xbf], "utf-16le": [0xff, 0xfe], "utf-16be": [0xfe, 0xff] };
/** As in Git, a file is binary if it has a NUL within this many bytes. */
const binaryCheckBytes = 8_000;

/** Checks that `name` is a WHATWG encoding label or `binary`. */
export function checkEncoding(name: string): void {
  if (name === "binary") {
    return;
  }
  try {
    new TextDecoder(name);
  } catch {
    throw new UsageError("--encoding must be binary or an encoding name such as utf-8, utf-16le or windows-1252");
  }
}

/**
 * Converts text to UTF-8 without a byte order mark. As in browsers, such a mark overrides `encoding`. Without an
 * `encoding`, UTF-8 is not validated here, so that errors can specify the line. `"binary"` leaves all input unchanged.
 */
export async function* transcodeToUtf8(
  name: string,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  encoding?: string,
): AsyncGenerator<Uint8Array> {
  if (encoding === "binary") {
    return yield* chunks;
  }
  const { head, rest } = await peek(chunks, (bytes) => bytes.length >= 3 || bytes.includes(0x0a));
  const [label = encoding] = Object.entries(byteOrderMarks).find(([, mark]) => startsWith(head, mark)) ?? [];
  if (encoding === undefined && (label ?? "utf-8") === "utf-8") {
    return yield* prepend(stripBom(head), rest);
  }
  const decoder = new TextDecoder(label, { fatal: true });
  const convert = (chunk?: Uint8Array): Uint8Array => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch (cause) {
      throw new Error(`${name} is not valid ${decoder.encoding}`, { cause });
    }
  };
  for await (const chunk of prepend(head, rest)) {
    yield convert(chunk);
  }
  yield convert();
}

/** Passes UTF-8 text through. Throws if it starts like an archive, a workbook, or UTF-16 that was not decoded. */
export async function* rejectBinary(name: string, text: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { head, rest } = await peek(text, ({ length }) => length > 0);
  if (head.subarray(0, binaryCheckBytes).includes(0)) {
    throw new Error(
      `${name} is not a text file: it contains NUL bytes; unpack an archive, save a workbook as CSV, pass --encoding utf-16le for UTF-16 without a byte order mark, or pass --encoding binary to send its lines unchanged`,
    );
  }
  yield* prepend(head, rest);
}

/** Strips a leading UTF-8 byte order mark. */
export function stripBom(data: Uint8Array): Uint8Array {
  const mark = byteOrderMarks["utf-8"];
  return startsWith(data, mark) ? data.subarray(mark.length) : data;
}

function startsWith(data: Uint8Array, prefix: readonly number[]): boolean {
  return prefix.every((byte, i) => data[i] === byte);
}
