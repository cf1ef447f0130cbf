import { getBuiltinModule } from "../../lib/builtin-module.ts";
import { argumentError } from "../../lib/error-details.ts";
import { LimitError } from "../limits.ts";
import type { Buffer } from "./buffer.ts";
import { AvroCursor } from "./cursor.ts";

// Reads Avro object container files that hold a single record (specification 1.12, "Object Container Files").

interface ContainerRecord {
  definition: string;
  data: Uint8Array;
  /** The number of bytes that the budget of decoded values is based on. */
  size: number;
}

/** A file's first block: `count` records, compressed with `codec`. */
interface ContainerBlock {
  definition: string;
  codec: string;
  count: number;
  data: Buffer;
  isLast: boolean;
}

// Uses a Uint8Array because, in a browser, `Buffer` may be polyfilled only after this module has loaded.
const magic = Uint8Array.of(0x4f, 0x62, 0x6a, 1);

const syncBytes = 16;

const mebibyte = 1024 * 1024;
/** Maximum decompressed size of a block. A small block could otherwise inflate to gigabytes. */
const maxInflatedBytes = 64 * mebibyte;

/**
 * The budget of a compressed block is based on the bytes that arrived, but on at least this many. Repetitive data, such
 * as a few million zeros, compresses to almost nothing, and this budget still fits in a heap of 128 MB.
 */
const minCompressedSize = 24 * 1024;

/** The header's required key, with its length. */
const schemaKey = "\x16avro.schema";

/** Whether a payload is a container file, which may be corrupt. A datum can start with the magic bytes too. */
export function isContainer(file: Buffer): boolean {
  return magic.every((byte, i) => file[i] === byte) && file.includes(schemaKey);
}

type Zlib = { inflateRawSync(data: Uint8Array, options: object): Uint8Array };

function inflate(codec: string, data: Uint8Array): Uint8Array {
  // Load `node:zlib` at run time, because an import would make browser bundlers require a polyfill.
  const zlib = getBuiltinModule<Zlib>("node:zlib");
  if (codec !== "deflate" || !zlib) {
    const name = /^[\w-]{1,20}$/.test(codec) ? codec : "invalid";
    throw argumentError(`unsupported container codec: expected null${zlib ? " or deflate" : ""}, received ${name}`);
  }
  try {
    return zlib.inflateRawSync(data, { maxOutputLength: maxInflatedBytes });
  } catch (error) {
    throw (error as { code?: string }).code === "ERR_BUFFER_TOO_LARGE"
      ? new LimitError(`the decompressed container exceeds the limit of ${maxInflatedBytes / mebibyte} MiB`)
      : error;
  }
}

/** Reads the header's metadata map. avsc is not used here, because it does not validate the item counts in the data. */
function readMetadata(cursor: AvroCursor): { definition: string; codec: string } {
  const metadata = { definition: "", codec: "null" };
  for (let remaining = cursor.blockCount(); remaining > 0; remaining = cursor.blockCount()) {
    for (; remaining > 0; remaining--) {
      const name = cursor.string();
      const value = cursor.bytes(cursor.int());
      if (name === "avro.codec") {
        metadata.codec = value.toString();
      } else if (name === "avro.schema") {
        metadata.definition = value.toString();
      }
    }
  }
  return metadata;
}

/** Reads a file's first block. Throws `TypeError` if the file is invalid or truncated. */
function readBlock(file: Buffer): ContainerBlock {
  const cursor = new AvroCursor(file);
  cursor.position = magic.length;
  const { definition, codec } = readMetadata(cursor);
  const sync = cursor.bytes(syncBytes);
  if (cursor.position === file.length) {
    throw new TypeError("the container has no records");
  }
  const count = cursor.int();
  const data = cursor.bytes(cursor.int());
  if (!cursor.bytes(syncBytes).equals(sync)) {
    throw new TypeError("the container is truncated or corrupt");
  }
  return { definition, codec, count, data, isLast: cursor.position === file.length };
}

/**
 * Reads the record and its schema definition from a payload that {@link isContainer} accepts. Throws a `TypeError` if the
 * file does not have exactly one record or uses an unsupported codec.
 */
export function readRecord(file: Buffer): ContainerRecord {
  const { definition, codec, count, data, isLast } = readBlock(file);
  if (count !== 1) {
    throw new TypeError(`expected 1 record in the container's first block, received ${count}`);
  }
  if (!isLast) {
    throw new TypeError("the container has more than one block; only single-record containers are supported");
  }
  const datum = codec === "null" ? data : inflate(codec, data);
  return { definition, data: datum, size: Math.min(datum.length, Math.max(data.length, minCompressedSize)) };
}
