import { Buffer } from "node:buffer";
import { closeSync, createReadStream, fstatSync, open as openFile } from "node:fs";
import process from "node:process";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import { createGunzip } from "node:zlib";
import { DanubeError } from "../errors.ts";
import { nextTurn } from "../lib/event-loop.ts";
import { transcodeToUtf8 } from "./encoding.ts";
import { peek, prepend } from "./peek.ts";

/** An input stream of a command. */
export interface Input {
  name: string;
  chunks: AsyncIterable<Uint8Array>;
  /** Size in bytes, if known. */
  size: number | undefined;
}

/**
 * Opens a file, or standard input for `-`. Rejects if it cannot be read.
 *
 * On Node, a pipe that is passed as a file, such as `<(tail -f app.log)`, delays the exit after a failure until it has
 * more data or is closed. Standard input does not.
 */
export async function open(file: string): Promise<Input> {
  if (file === "-") {
    return { name: "standard input", chunks: endAfterSignals(process.stdin), size: undefined };
  }
  // Avoid FileHandle. A failed line can leave the file open, and Node warns when it garbage-collects an open handle.
  const fd = await promisify(openFile)(file, "r");
  const stats = fstatSync(fd);
  if (stats.isDirectory()) {
    closeSync(fd);
    throw new Error(`${file} is a directory; specify a file, or pipe several with: cat ${file}/*`);
  }
  return {
    name: file,
    chunks: endAfterSignals(createReadStream(file, { fd })),
    size: stats.size > 0 ? stats.size : undefined,
  };
}

/**
 * Lets pending signal handlers run before the input ends. Ctrl-C also kills the writer of a pipe, possibly in the
 * middle of a line. Runtimes may report the end of the pipe first, which would make that line look complete.
 *
 * On Deno, such a line may still be published.
 */
async function* endAfterSignals(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
  // The first turn may end before the event loop has polled for signals again.
  await nextTurn();
  await nextTurn();
}

/**
 * Decompresses the stream if it starts with the gzip magic number. Otherwise passes it through.
 *
 * The output ends at zero padding, even if another archive follows.
 */
export async function* gunzipIfCompressed(
  name: string,
  chunks: AsyncGenerator<Uint8Array>,
  onCompressed: () => void,
): AsyncGenerator<Uint8Array> {
  const { head, rest } = await peek(chunks, ({ length }) => length > 0);
  const allChunks = prepend(head, rest);
  if (head[0] !== 0x1f || head[1] !== 0x8b) {
    return yield* allChunks;
  }
  onCompressed();
  try {
    yield* pipeline(allChunks, createGunzip(), () => {});
  } catch (cause) {
    throw new Error(`${name} is truncated or corrupt (gzip: ${(cause as Error).message})`, { cause });
  }
}

/** Reads a non-empty schema definition from a file or `-`. */
export async function readDefinitionText(file: string): Promise<string> {
  const { name, chunks } = await open(file);
  const text = decodeUtf8(name, await readAll(transcodeToUtf8(name, chunks)));
  if (text.includes("\0")) {
    throw new Error(`${name} is not a text file: it contains NUL bytes; save it as UTF-8`);
  }
  if (text.trim() === "") {
    throw new Error(`${name} is empty`);
  }
  return text;
}

/** Reads a whole stream. Throws if it exceeds `maxBytes`. */
export async function readAll(
  source: AsyncIterable<Uint8Array>,
  maxBytes: number = Number.POSITIVE_INFINITY,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of source) {
    size += chunk.length;
    if (size > maxBytes) {
      throw tooLargeError(maxBytes);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Creates the error for oversized input. It omits the actual size, because reading stops at the limit. */
export function tooLargeError(maxBytes: number): DanubeError {
  const message = `message exceeds the size limit of ${maxBytes.toLocaleString("en")} bytes`;
  return new DanubeError("MESSAGE_TOO_LARGE", message, { outcome: "not-sent" });
}

function decodeUtf8(name: string, data: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(data);
  } catch {
    throw new Error(`${name} is not valid UTF-8`);
  }
}
