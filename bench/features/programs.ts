import { Buffer } from "node:buffer";
import { Validator } from "@cfworker/json-schema";
import * as api from "@opentelemetry/api";
import avsc from "avsc";
import type * as avro from "../../src/entries/avro.ts";
import type * as main from "../../src/entries/main.ts";
import type * as otel from "../../src/entries/otel.ts";
import { entryOf } from "../checkout.ts";
import { avroOrder, createOrder, jsonOrder, readmeOrder, zodOrder } from "./orders.ts";

export type Library = typeof main & typeof avro & typeof otel;

export async function loadLibrary(root: string): Promise<Library> {
  const load = (name: string) => import(new URL(`${name}.ts`, entryOf(root, "deno")).href);
  return Object.assign({}, ...(await Promise.all(["main", "avro", "otel"].map(load))));
}

export interface Codec {
  encode(value: unknown): Uint8Array;
  decode(bytes: Uint8Array): unknown;
}

/** How an application publishes and consumes. */
export interface Program {
  payload: unknown;
  client?: Partial<main.ConnectOptions> & { telemetry?: main.Telemetry };
  producer?: Pick<main.ProducerOptions, "deduplicate">;
  schema?: main.Schema<unknown>;
  /** Applied by the application, which sends and receives raw bytes. */
  codec?: Codec;
  isTracedByHand?: true;
  /** If set, each send has this key and is awaited, with the default order. Otherwise, 64 are in flight. */
  key?: string | undefined;
}

export const natsRowName = "Zod, nats.js";
export const rustRowName = "bytes, Rust client";

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

export function jsonCodec(validate: (value: unknown) => unknown): Codec {
  return {
    encode: (value) => encoder.encode(JSON.stringify(validate(value))),
    decode: (bytes) => validate(JSON.parse(decoder.decode(bytes))),
  };
}

/** A program whose name ends with ", by hand" is the floor of the one without that suffix. */
export function createPrograms({ json, avro, openTelemetry }: Library, kilobytes: number): Record<string, Program> {
  const payload = createOrder(kilobytes);
  const bytes = encoder.encode(JSON.stringify(payload));
  const readme = { payload: { id: "o-1".padEnd(1_000 * kilobytes - 20, "0"), total: 12 }, key: "customer-7" };
  const validator = new Validator(structuredClone(jsonOrder));
  const avroType = avsc.Type.forSchema(avroOrder);
  const avroCodec: Codec = {
    encode: (value) => avroType.toBuffer(value),
    decode: ({ buffer, byteOffset, length }) => avroType.fromBuffer(Buffer.from(buffer, byteOffset, length)),
  };
  return {
    bytes: { payload: bytes },
    "bytes, without IDs": { payload: bytes, producer: { deduplicate: false } },
    "JSON Schema": { payload, schema: json("bench-json", { schema: jsonOrder, validate: true }) },
    "JSON Schema, by hand": { payload, codec: jsonCodec((value) => validator.validate(value).valid && value) },
    Avro: { payload, schema: avro("bench-avro", { schema: avroOrder, encoding: "datum" }) },
    "Avro, by hand": { payload, codec: avroCodec },
    Zod: { payload, schema: json("bench-zod", { schema: zodOrder }) },
    "Zod, by hand": { payload, codec: jsonCodec(zodOrder.parse) },
    interceptor: { payload: bytes, client: { interceptors: [(next) => (request) => next(request)] } },
    OpenTelemetry: { payload: bytes, client: { telemetry: openTelemetry(api) } },
    "OpenTelemetry, by hand": { payload: bytes, isTracedByHand: true },
    README: { ...readme, schema: json("bench-readme", { schema: readmeOrder }) },
    "README, by hand": { ...readme, codec: jsonCodec(readmeOrder.parse) },
  };
}
