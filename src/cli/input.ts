import { Buffer } from "node:buffer";
import { closeSync, createReadStream, fstatSync, open as openFile } from "node:fs";
import process from "node:process";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import { createGunzip } from "node:zlib";
import { DanubeError } from "../errors.ts";
import { decoded } from "./encoding.ts";

/** What a command reads from. */
export interface Input {
  name: string;
  chunks: AsyncIterable<Uint8Array>;
  /** In bytes, where that is known. */
  size: number | undefined;
}

/** A file, or `-`. Rejects when it cannot be read. */
export async function open(file: string): Promise<Input> {
  if (file === "-") {
    return { name: "standard input", chunks: process.stdin, size: undefined };
  }
  // Not a FileHandle: Node reports one that is garbage-collected while open, as after a failed line.
  const fd = await promisify(openFile)(file, "r");
  const stats = fstatSync(fd);
  if (stats.isDirectory()) {
    closeSync(fd);
    throw new Error(`${file} is a directory; name a file in it, or pipe several: cat ${file}/*`);
  }
  return { name: file, chunks: createReadStream(file, { fd }), size: stats.size > 0 ? stats.size : undefined };
}

/** What gzip has compressed, where the first bytes say so; anything else as it is. */
export async function* gunzipped(
  name: string,
  chunks: AsyncGenerator<Uint8Array>,
  onCompressed: () => void,
): AsyncGenerator<Uint8Array> {
  const { value: first = new Uint8Array() } = await chunks.next();
  const all = (async function* () {
    yield first;
    yield* chunks;
  })();
  if (first[0] !== 0x1f || first[1] !== 0x8b) {
    return yield* all;
  }
  onCompressed();
  try {
    yield* pipeline(all, createGunzip(), () => {});
  } catch (cause) {
    throw new Error(`${name} is cut off or damaged (gzip: ${(cause as Error).message})`, { cause });
  }
}

/** The definition of a schema in a file, or in `-`: text that is not empty. Descriptors of Protobuf, as protoc writes them, are text in base64. */
export async function readDefinitionText(file: string): Promise<string> {
  const { name, chunks } = await open(file);
  const data = await everything(chunks);
  if (data[0] === 0x0a && data.some((byte) => byte > 0 && byte < 0x20 && !blanks.includes(byte))) {
    return Buffer.from(data).toString("base64");
  }
  const text = textOf(name, await everything(decoded(name, [data])));
  if (text.trim() === "") {
    throw new Error(`${name} is empty`);
  }
  return text;
}

const blanks: readonly number[] = [...Buffer.from("\t\n\v\f\r")];

/** All of a stream that has no more than `maxBytes`. Throws where it has. */
export async function everything(
  source: AsyncIterable<Uint8Array>,
  maxBytes: number = Number.POSITIVE_INFINITY,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of source) {
    size += chunk.length;
    if (size > maxBytes) {
      throw tooLong(maxBytes);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** What is longer than a message may be is not read to its end. */
export function tooLong(maxBytes: number): DanubeError {
  const message = `it has more than the ${maxBytes.toLocaleString("en")} bytes that a message may have`;
  return new DanubeError("MESSAGE_TOO_LARGE", message, { outcome: "not-sent" });
}

function textOf(name: string, data: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(data);
  } catch {
    throw new Error(`${name} is no UTF-8`);
  }
}
