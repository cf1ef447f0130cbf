import type avsc from "avsc";
import type { Buffer } from "./buffer.ts";

// Avro's object container file (specification 1.12, "Object Container Files") with one block of one record. avsc
// writes it as a stream only, which gives its bytes after `send` has returned; the header's own Avro schema stands in
// the specification.

/** What the package `avsc` exports. It is given, since the embedded broker looks for it only when it is needed. */
export type AvroLibrary = typeof avsc;

/** Reads and writes containers. */
export interface AvroContainers {
  /** A file with one record, already encoded. */
  containerOf(definition: string, datum: Uint8Array): Uint8Array;
  /** A file's first block. Throws `TypeError` for what is no file, or not all of one. */
  blockOf(file: Uint8Array): ContainerBlock;
  /** A file's one record, and the definition that it was written with. Throws `TypeError` for other numbers of records, and other codecs than null and deflate. */
  recordOf(file: Uint8Array): { definition: string; data: Uint8Array };
}

interface Header {
  magic: Buffer;
  meta: Record<string, Buffer>;
  sync: Buffer;
}

/** A file's first block: so many records, compressed by the codec. */
interface ContainerBlock {
  definition: string;
  codec: string;
  count: number;
  data: Buffer;
}

// No Buffer: a page may get that class after this module was loaded.
const magic = Uint8Array.of(0x4f, 0x62, 0x6a, 1);

/** A small block may inflate to gigabytes. */
const maxOutputLength = 64 * 1024 * 1024;

type Zlib = { inflateRawSync(data: Uint8Array, options: object): Uint8Array };

function inflate(codec: string, data: Uint8Array): Uint8Array {
  // Not imported: bundlers for pages would want a polyfill.
  const zlib = (globalThis as { process?: { getBuiltinModule?(name: string): unknown } }).process?.getBuiltinModule?.(
    "node:zlib",
  ) as Zlib | undefined;
  if (codec !== "deflate" || !zlib) {
    throw new TypeError(`the container's codec is ${codec}, and only null${zlib ? " or deflate" : ""} is read here`);
  }
  return zlib.inflateRawSync(data, { maxOutputLength });
}

/** By avsc. */
export function avroContainers(avsc: AvroLibrary): AvroContainers {
  const header = avsc.Type.forSchema({
    type: "record",
    name: "org.apache.avro.file.Header",
    fields: [
      { name: "magic", type: { type: "fixed", name: "Magic", size: 4 } },
      { name: "meta", type: { type: "map", values: "bytes" } },
      { name: "sync", type: { type: "fixed", name: "Sync", size: 16 } },
    ],
  });
  const long = avsc.Type.forSchema("long");
  // Deno before 2.4 has no global Buffer.
  const Buffer = long.toBuffer(0).constructor as BufferConstructor;

  function containerOf(definition: string, datum: Uint8Array): Uint8Array {
    const sync = Buffer.from(crypto.getRandomValues(new Uint8Array(16)));
    const meta = { "avro.schema": Buffer.from(definition), "avro.codec": Buffer.from("null") };
    const start = header.toBuffer({ magic: Buffer.from(magic), meta, sync } satisfies Header);
    return new Uint8Array(Buffer.concat([start, long.toBuffer(1), long.toBuffer(datum.length), datum, sync]));
  }

  function blockOf(file: Uint8Array): ContainerBlock {
    const data = Buffer.from(file.buffer, file.byteOffset, file.byteLength);
    const start = header.decode(data, 0) as { value: Header | undefined; offset: number };
    if (start.value === undefined || !start.value.magic.equals(Buffer.from(magic))) {
      throw new TypeError("this is no Avro object container file");
    }
    const { meta, sync } = start.value;
    const count = long.decode(data, start.offset) as { value: number | undefined; offset: number };
    if (count.value === undefined) {
      throw new TypeError("the container has no records");
    }
    const size = long.decode(data, count.offset) as { value: number | undefined; offset: number };
    const end = size.offset + (size.value ?? Number.POSITIVE_INFINITY);
    if (!data.subarray(end, end + 16).equals(sync)) {
      throw new TypeError("the container is cut off or damaged");
    }
    return {
      definition: meta["avro.schema"]?.toString() ?? "",
      codec: meta["avro.codec"]?.toString() ?? "null",
      count: count.value,
      data: data.subarray(size.offset, end),
    };
  }

  function recordOf(file: Uint8Array): { definition: string; data: Uint8Array } {
    const { definition, codec, count, data } = blockOf(file);
    if (count !== 1) {
      throw new TypeError(`the container's first block has ${count} records, and one is read`);
    }
    return { definition, data: codec === "null" ? data : inflate(codec, data) };
  }

  return { containerOf, blockOf, recordOf };
}
