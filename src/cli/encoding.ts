import { isUtf8 } from "node:buffer";
import { concat } from "../lib/bytes.ts";
import { UsageError } from "./usage.ts";

/** Magic numbers of unsupported file formats, with advice for each. */
const unsupportedFormats: readonly [begin: readonly number[], what: string, remedy: (file: string) => string][] = [
  [[0x1f, 0x8b], "gzip-compressed", (file) => `pipe it through "gunzip -c ${file}"`],
  [[0x28, 0xb5, 0x2f, 0xfd], "zstd-compressed", (file) => `pipe it through "zstd -dc ${file}"`],
  [[0xfd, 0x37, 0x7a, 0x58, 0x5a], "xz-compressed", (file) => `pipe it through "xz -dc ${file}"`],
  [[0x42, 0x5a, 0x68, 0x39, 0x31, 0x41, 0x59], "bzip2-compressed", (file) => `pipe it through "bunzip2 -c ${file}"`],
  [[0x50, 0x4b, 0x03, 0x04], "a zip archive or an Office file", () => "unpack it, or save the sheet as CSV"],
  // Text can start with "PAR1" too, so this includes the first byte of the Thrift header.
  [[0x50, 0x41, 0x52, 0x31, 0x15], "a Parquet file", () => "export it as JSON Lines or CSV"],
  [[0x4f, 0x62, 0x6a, 0x01], "an Avro container file", () => "export it as JSON Lines"],
  [[0xff, 0xfe, 0x00, 0x00], "encoded as UTF-32", () => "save it as UTF-8"],
];

/** Number of bytes to buffer before detecting the format. A newline triggers detection earlier. */
const minDetectionBytes = 8;
/** Maximum number of bytes that are inspected to detect UTF-16 without a BOM. */
const sampleBytes = 4_096;

interface Decoder {
  /** Converts a chunk to UTF-8. */
  decode(chunk: Uint8Array): Uint8Array;
  end(): Uint8Array;
}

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
 * Converts text to UTF-8 without a byte order mark (BOM). If `encoding` is not set, detects UTF-16 from its BOM or its
 * zero bytes, throws for known binary formats, and leaves other input unchanged. If `encoding` is `"binary"`, leaves
 * all input unchanged.
 */
export async function* transcodeToUtf8(
  name: string,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  encoding?: string,
): AsyncGenerator<Uint8Array> {
  if (encoding === "binary") {
    yield* chunks;
    return;
  }
  let decoder: Decoder | undefined;
  let unread: Uint8Array = new Uint8Array();
  for await (const chunk of chunks) {
    unread = concat([unread, chunk]);
    if (!decoder && unread.length < minDetectionBytes && !unread.includes(0x0a)) {
      continue;
    }
    decoder ??= selectDecoder(name, unread, encoding);
    yield decoder.decode(unread);
    unread = new Uint8Array();
  }
  decoder ??= selectDecoder(name, unread, encoding);
  yield concat([decoder.decode(unread), decoder.end()]);
}

function selectDecoder(name: string, head: Uint8Array, encoding: string | undefined): Decoder {
  const unsupported = unsupportedFormats.find(([magic]) => magic.every((byte, i) => head[i] === byte));
  if (unsupported && encoding === undefined) {
    const [, description, hint] = unsupported;
    throw new Error(`${name} is ${description}; ${hint(name)}`);
  }
  // TextDecoder reads "utf-16" as little-endian, whatever the BOM says.
  const isBigEndian = encoding?.toLowerCase() === "utf-16" && head[0] === 0xfe && head[1] === 0xff;
  const label = isBigEndian ? "utf-16be" : (encoding ?? (detectUtf16(head) || "utf-8"));
  return encoding === undefined && label === "utf-8" ? createBomStripper(head) : createTranscoder(name, label);
}

/** Strips a UTF-8 BOM. The remaining bytes are not validated. */
function createBomStripper(head: Uint8Array): Decoder {
  let bomLength = head[0] === 0xef && head[1] === 0xbb && head[2] === 0xbf ? 3 : 0;
  return {
    decode(chunk) {
      const text = bomLength === 0 ? chunk : chunk.subarray(bomLength);
      bomLength = 0;
      return text;
    },
    end: () => new Uint8Array(),
  };
}

const utf8 = new TextEncoder();

function createTranscoder(name: string, label: string): Decoder {
  const decoder = new TextDecoder(label, { fatal: true });
  const convert = (chunk?: Uint8Array) => {
    try {
      return utf8.encode(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch (cause) {
      throw new Error(`${name} is not valid ${decoder.encoding}`, { cause });
    }
  };
  return { decode: convert, end: () => convert() };
}

/** Detects the UTF-16 byte order from a BOM, or from the zero bytes of ASCII characters. */
function detectUtf16(head: Uint8Array): string | undefined {
  const [first, second] = head;
  if (first === 0xff && second === 0xfe) {
    return "utf-16le";
  }
  if (first === 0xfe && second === 0xff) {
    return "utf-16be";
  }
  const sample = head.subarray(0, Math.min(sampleBytes, head.length - (head.length % 2)));
  const zeros = [0, 0];
  sample.forEach((byte, i) => {
    if (byte === 0) {
      zeros[i % 2] = (zeros[i % 2] as number) + 1;
    }
  });
  const [high = 0, low = 0] = zeros;
  if (high === 0 && low === 0) {
    return undefined;
  }
  if (Math.max(high, low) > 0.7 * (sample.length / 2) && Math.min(high, low) === 0) {
    return low > 0 ? "utf-16le" : "utf-16be";
  }
  // Non-Latin UTF-16 text has few zero bytes, at both even and odd offsets, so try decoding it in both byte orders.
  const [label, ...others] = isUtf8(sample)
    ? []
    : ["utf-16le", "utf-16be"].filter((candidate) => isPlainText(candidate, sample));
  return others.length === 0 ? label : undefined;
}

function isPlainText(label: string, sample: Uint8Array): boolean {
  const text = new TextDecoder(label).decode(sample).replace(/\s/g, "");
  // The sample may end in the middle of a character.
  return !/\p{Cc}|\p{Cn}|\ufffd/u.test(text.slice(0, -1));
}
