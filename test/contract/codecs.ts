import { bytes, double, int64, json, ownSchema, type Schema, text } from "@danube-messaging/client";
import { protobuf } from "@danube-messaging/client/protobuf";
import { StreamMessageSchema } from "../../gen/danube/danube_api_pb.ts";
import { equal, ok } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { roundTrip } from "./schema-checks.ts";
import { objectOf } from "./support.ts";

/** Encoding and decoding with each schema type. */
export const codecCases: Case[] = [
  {
    name: "bytes() with a subject round-trips payloads unchanged",
    async run(context) {
      const payloads = [Uint8Array.of(0x00, 0xff, 0xab, 0xcd, 0xef), new Uint8Array(0)];
      equal(await roundTrip(context, bytes(context.subject("binary")), payloads), payloads);
    },
  },
  {
    name: "text() round-trips strings as UTF-8",
    async run(context) {
      const lines = ["INFO: server started", "DEBUG: Grüße, 日本 🚀", "", "\ufeffERROR: timeout"];
      equal(await roundTrip(context, text(context.subject("log")), lines), lines);
    },
  },
  {
    name: "int64() round-trips the full 64-bit range",
    async run(context) {
      const numbers = [0, -1, 2n ** 63n - 1n, -(2n ** 63n), Number.MAX_SAFE_INTEGER];
      equal(await roundTrip(context, int64(context.subject("count")), numbers), numbers.map(BigInt));
    },
  },
  {
    name: "double() round-trips floating-point numbers, including -0 and the extremes",
    async run(context) {
      const numbers = [0.1, -0, 1e21, -Number.MAX_VALUE, Number.MIN_VALUE];
      const arrived = await roundTrip(context, double(context.subject("gauge")), numbers);
      ok(
        numbers.every((number, i) => Object.is(number, arrived[i])),
        `the numbers, got ${arrived}`,
      );
    },
  },
  {
    name: "json() without a schema round-trips any JSON value",
    async run(context) {
      const values = [{ message: "hello", list: [1, null, { deep: true }] }, "text", 5, null, false, []];
      equal(await roundTrip(context, json(context.subject("any")), values), values);
    },
  },
  {
    name: "json() with a JSON Schema round-trips valid values",
    async run(context) {
      const schema = {
        type: "object",
        properties: {
          text: { type: "string" },
          count: { type: "integer" },
          flag: { type: "boolean" },
          tags: { type: "array", items: { type: "string" } },
        },
        required: ["text", "count"],
      };
      const values = [
        { text: "one", count: 1 },
        { text: "two", count: 2, flag: true },
        { text: "three", count: 3, tags: ["a", "b"] },
      ];
      equal(await roundTrip(context, json(context.subject("events"), { schema }), values), values);
    },
  },
  {
    name: "protobuf() encodes a plain object and decodes a typed message",
    async run(context) {
      const schema = protobuf(context.subject("proto"), StreamMessageSchema);
      const payload = Uint8Array.of(1, 2, 3);
      const fields = {
        requestId: 2n ** 64n - 1n,
        payload,
        producerName: "p",
        attributes: { a: "b" },
        schemaVersion: 7,
      };
      const [message] = await roundTrip(context, schema, [fields]);
      equal(message?.requestId, fields.requestId);
      equal(message?.payload, payload);
      equal([message?.producerName, message?.schemaVersion, message?.routingKey], ["p", 7, undefined]);
      equal(message?.attributes, fields.attributes);
    },
  },
  {
    name: "round-trips values with a custom codec",
    async run(context) {
      const csv: Schema<string[]> = {
        subject: context.subject("csv"),
        encode: (row) => new TextEncoder().encode(row.join(",")),
        decode: (data) => new TextDecoder().decode(data).split(","),
      };
      const rows = [["1", "a"], ["2"]];
      equal(await roundTrip(context, csv, rows), rows);
    },
  },
  {
    name: "round-trips values with a custom codec created by ownSchema()",
    async run(context) {
      const csv = ownSchema<string[]>({
        subject: context.subject("own"),
        encode: (row) => new TextEncoder().encode(row.join(",")),
        decode: (data) => new TextDecoder().decode(data).split(","),
      });
      equal(await roundTrip(context, csv, [["1", "a"]]), [["1", "a"]]);
    },
  },
  {
    name: "a custom codec can specify a schema type and a definition",
    async run(context) {
      const pretty: Schema<object> = {
        subject: context.subject("pretty"),
        type: "json_schema",
        definition: JSON.stringify(objectOf({ id: "integer" })),
        encode: (value) => new TextEncoder().encode(JSON.stringify(value, null, 2)),
        decode: (data) => JSON.parse(new TextDecoder().decode(data)) as object,
      };
      equal(await roundTrip(context, pretty, [{ id: 1 }]), [{ id: 1 }]);
    },
  },
  {
    name: "writable() encodes values with the producer's schema",
    async run({ connect, topic, subject, read }) {
      const name = topic();
      const schema = double(subject());
      const { writable } = await connect().createProducer({ topic: name, schema, dispatch: "reliable" });
      const reader = await read(name);
      const source = new ReadableStream<number>({
        start(controller) {
          for (const number of [1, 2, 3]) {
            controller.enqueue(number);
          }
          controller.close();
        },
      });
      await source.pipeTo(writable<number>());
      const messages = await reader.take(3);
      equal(
        messages.map(({ payload }) => schema.decode?.(payload)),
        [1, 2, 3],
      );
    },
  },
];
