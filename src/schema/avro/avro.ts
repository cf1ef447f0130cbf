import avsc from "avsc";
import { checkBoolean, checkOneOf } from "../../lib/check.ts";
import { withDetails } from "../../lib/error-details.ts";
import { rejected } from "../encode.ts";
import { isStackOverflow, stackLimit } from "../limits.ts";
import { parseExact } from "../long-numbers.ts";
import { checkSchemaArguments, type Schema, type SchemaOptions, type Warn } from "../schema.ts";
import { Buffer } from "./buffer.ts";
import { avroContainers } from "./container.ts";
import { avroFaults } from "./evolution.ts";
import { fromText, toText } from "./json.ts";
import { decoderOf as decoderOfWritten } from "./reading.ts";
import { bundleAvro } from "./references.ts";
import { type AvroType, readerOf, type Writer, writerOf } from "./types.ts";
import { JsonValue, type UnknownField, writable } from "./values.ts";

/**
 * How a value becomes bytes:
 *
 * - `"datum"`: Avro's binary encoding alone. The smallest, and only readable with the schema that wrote it. The
 *   broker's payload validation refuses it.
 * - `"container"`: an object container file with one record and its schema inside: what the broker's payload validation
 *   accepts, a few hundred bytes larger.
 * - `"json"`: Avro's JSON encoding, as text. The broker's payload validation refuses it.
 * - `"plain-json"`: JSON without union wrappers, as the examples of Danube's Rust and Python clients send it. Decimals
 *   are strings of digits. The broker's payload validation refuses it.
 */
export type AvroEncoding = "datum" | "container" | "json" | "plain-json";

/** Options of {@link avro}. */
export interface AvroOptions extends SchemaOptions {
  /** The Avro schema, as an object or as text. It is registered as the definition, and values must fit it. */
  schema: object | string;
  /** Schemas whose types `schema` names, in any order. They are registered with it, as one. */
  references?: readonly object[] | undefined;
  /** How values are encoded. There is no default, because consumers must expect the same. */
  encoding: AvroEncoding;
  /**
   * Whether a value with a field that its record does not have is refused. Default `false`: the field is left out, with
   * the warning `FIELD_LEFT_OUT`.
   */
  strict?: boolean | undefined;
}

/**
 * Avro. In the registry the type is `avro`. `T` is the type that `send` takes:
 *
 * - `long`: a `bigint`, or a safe integer. `bytes` and `fixed`: a `Uint8Array`, or other bytes. `map`: an object, or a
 *   `Map`.
 * - a union: a value, which goes to the first branch that fits exactly, or else to the first that fits; or the branch
 *   by its name, `{ long: 5 }`. A field that is left out is `null`, if the union has that.
 * - `date`, `timestamp-millis`, `-micros`, `-nanos`, and the local ones: a `Date`, ISO 8601, or the number that is sent.
 *   `decimal`: a number, a bigint or a string of digits, or the bytes. `uuid`: a string.
 *
 * `decode` gives numbers, bytes and strings as they were sent, and a `long` as a number where that is exact.
 *
 * `send` rejects a value that the schema does not allow with `SCHEMA_REJECTED`. With `"datum"`, `createProducer` fails
 * with `SCHEMA_MISMATCH` if the subject does not have this definition, because consumers could not read the messages.
 * `avsc` generates code at run time, which Cloudflare Workers do not allow.
 *
 * Throws `TypeError` for an invalid schema.
 */
export function avro<T = unknown>(subject: string, avroOptions: AvroOptions): Schema<T> {
  const { schema: own, references, encoding, strict = false, ...options } = avroOptions ?? {};
  checkSchemaArguments(subject, options);
  checkOneOf("encoding", encoding, ["datum", "container", "json", "plain-json"]);
  checkBoolean("strict", strict);
  const whole = references && bundleAvro(typeof own === "string" ? JSON.parse(own) : own, () => references);
  const schema = whole ? JSON.stringify(whole) : own;
  const { writer, reader } = typesOf(schema);
  const definition = typeof schema === "string" ? schema : JSON.stringify(schema);
  const decode = encodings[encoding].decoderOf(reader, definition, writer);

  return {
    subject,
    type: "avro",
    definition,
    compare: avroFaults,
    exact: encoding === "datum",
    ...options,
    warning,
    encode(given) {
      try {
        const { value, unknown } = writable(writer, given, strict);
        for (const field of unknown) {
          leftOut(subject, field);
        }
        return encodings[encoding].encode(writer.type, definition, value);
      } catch (cause) {
        throw isStackOverflow(cause)
          ? rejected(subject, stackLimit)
          : rejected(subject, (cause as Error).message, cause);
      }
    },
    decode: (data) => decode(data) as T,
    ...(encoding === "datum" && {
      decodeWith(written: string) {
        const read = decoderOfWritten(reader, written);
        return (data: Uint8Array) => read(asBuffer(data)) as T;
      },
    }),
  };
}

/** Hears what is left out of the value that is being encoded. */
let warn: Warn | undefined;

function leftOut(subject: string, { record, field }: UnknownField): void {
  const name = JSON.stringify(field.slice(0, 100));
  warn?.(
    "FIELD_LEFT_OUT",
    `schema ${subject}: ${record} has no field ${name}, which is left out of what is sent; the strict option rejects it`,
  );
}

/** The same schema for one client, which hears its warnings. */
function warning(schema: Schema<never, unknown>, hears: Warn): Schema<never, unknown> {
  return {
    ...schema,
    encode(value) {
      warn = hears;
      try {
        return schema.encode(value);
      } finally {
        warn = undefined;
      }
    },
  };
}

interface Encoding {
  encode(type: avsc.Type, definition: string, value: unknown): Uint8Array;
  decoderOf(reader: AvroType, definition: string, writer: Writer): (data: Uint8Array) => unknown;
}

const { containerOf, recordOf } = avroContainers(avsc);
const utf8 = new TextEncoder();
const fromUtf8 = new TextDecoder("utf-8", { fatal: true });

const encodings: Record<AvroEncoding, Encoding> = {
  datum: {
    encode: (type, _, value) => new Uint8Array(type.toBuffer(value)),
    decoderOf: datumDecoder,
  },
  container: {
    encode: (type, definition, value) => containerOf(definition, type.toBuffer(value)),
    decoderOf: containerDecoder,
  },
  json: {
    encode: (type, _, value) => utf8.encode(toText(type, value, "avro")),
    decoderOf: (reader) => (data) => fromText(reader, fromUtf8.decode(data)),
  },
  "plain-json": {
    encode: (type, _, value) => utf8.encode(toText(type, value, "plain")),
    decoderOf: plainJsonDecoder,
  },
};

function datumDecoder(reader: AvroType, definition: string): (data: Uint8Array) => unknown {
  let read: ((data: Buffer) => unknown) | undefined;
  return (data) => {
    read ??= decoderOfWritten(reader, definition);
    return read(asBuffer(data));
  };
}

/** Via the binary encoding, so that a value finds its branch as in `send`, and has the form of the other encodings. */
function plainJsonDecoder(reader: AvroType, definition: string, writer: Writer): (data: Uint8Array) => unknown {
  const decodeDatum = datumDecoder(reader, definition);
  return (data) => {
    const { value } = writable(writer, new JsonValue(fromUtf8.decode(data), "plain"), false);
    return decodeDatum(writer.type.toBuffer(value));
  };
}

/** The versions that one consumer can read in turns without compiling them again. */
const maxWriterSchemas = 64;

/** A container has the definition that it was written with, which need not be the reader's: subjects get new versions. */
function containerDecoder(reader: AvroType): (data: Uint8Array) => unknown {
  // Not a Map: comparing a few long strings is faster than hashing one.
  const known: { definition: string; read: (data: Buffer) => unknown }[] = [];
  return (file) => {
    const { definition, data } = recordOf(file);
    let writer = known.find((one) => one.definition === definition);
    if (!writer) {
      writer = { definition, read: compileEmbedded(reader, definition) };
      known.unshift(writer);
      known.splice(maxWriterSchemas);
    }
    return writer.read(asBuffer(data));
  };
}

function compileEmbedded(reader: AvroType, definition: string): (data: Buffer) => unknown {
  try {
    return decoderOfWritten(reader, definition);
  } catch (error) {
    // avsc's errors quote the schema, which is a part of the payload.
    throw isStackOverflow(error) ? error : new TypeError("the container's header has no valid Avro schema");
  }
}

/** avsc reads Buffers only. */
function asBuffer(data: Uint8Array): Buffer {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}

function typesOf(schema: object | string): { writer: Writer; reader: AvroType } {
  try {
    const json: unknown = typeof schema === "string" ? parseExact(schema) : schema;
    return { writer: writerOf(json), reader: readerOf(json) };
  } catch (cause) {
    throw withDetails(new TypeError(`"schema" is no Avro schema: ${(cause as Error).message}`, { cause }), {
      options: ["schema"],
    });
  }
}
