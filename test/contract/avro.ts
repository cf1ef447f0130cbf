import { avro } from "@danube-messaging/client/avro";
import { codeOf, equal } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { accepted, checkedProducer, expectRejected, failure, registeredAs, roundTrip } from "./schema-checks.ts";
import { raw, recordOf, recordWarnings } from "./support.ts";

const row = recordOf({ name: "id", type: "int" }, { name: "note", type: "string", default: "" });
const value = { id: 1, note: "x" };

const utf8 = (text: string) => new TextEncoder().encode(text);
const datumOf = (value: unknown) => avro("rows", { schema: row }).encode(value);

/** A container file with one row. Every length is below 8,192, and so takes two bytes. */
function containerOf(value: unknown): Uint8Array {
  const sized = (data: Uint8Array) => [(data.length * 2) | 0x80, data.length >> 6, ...data];
  const sync = new Uint8Array(16);
  const header = [...utf8("Obj\x01\x02\x16avro.schema"), ...sized(utf8(JSON.stringify(row))), 0, ...sync];
  return Uint8Array.of(...header, 2, ...sized(datumOf(value)), ...sync);
}

const user = recordOf(
  { name: "username", type: "string" },
  { name: "age", type: "int" },
  { name: "active", type: "boolean" },
  { name: "email", type: ["null", "string"], default: null },
);
interface User {
  username: string;
  age: number;
  active: boolean;
  email: string | null | { string: string };
}
const alice: User = { username: "alice", age: 30, active: true, email: null };

/** Avro has a separate group because it generates code at run time, which some runtimes forbid. */
export const avroCases: Case[] = [
  {
    name: "round-trips an Avro record",
    async run(context) {
      const users: User[] = [alice, { ...alice, username: "Bøb", age: -1, active: false }];
      const arrived = await roundTrip(context, avro<User>(context.subject(), { schema: user }), users);
      // avsc returns instances of a generated class.
      equal(
        arrived.map((user) => ({ ...user })),
        users.map((user) => ({ ...user })),
      );
    },
  },
  {
    name: "a consumer with a JSON encoding reads Avro datums, containers and JSON from one topic",
    async run(context) {
      const { decode, decodeWith } = avro<object>(context.subject(), { schema: row, encoding: "json" });
      const schema = { ...raw(context.subject(), "avro", row), decode, decodeWith };
      const payloads = [datumOf(value), containerOf(value), utf8(JSON.stringify(value))];
      equal(JSON.stringify(await roundTrip(context, schema, payloads)), JSON.stringify([value, value, value]));
    },
  },
  {
    name: "rejects a value that violates the Avro schema with SCHEMA_REJECTED",
    async run({ connect, topic, subject }) {
      const danube = connect();
      const schema = avro<object>(subject(), { schema: row });
      const { send } = await danube.createProducer({ topic: topic(), schema, dispatch: "reliable" });
      equal(await failure(send({ id: "x", note: "" })), "SCHEMA_REJECTED not-sent");
      equal(danube.status().counters.messagesAcknowledged, 0);
    },
  },
  {
    name: "rejects unknown Avro fields, or omits them with strict: false",
    async run({ connect, topic, subject, read }) {
      const warnings: string[] = [];
      const danube = connect({ onEvent: recordWarnings(warnings) });
      const schema = (strict: boolean) =>
        avro<object>(subject(), { schema: row, ...(strict ? { register: false } : { strict }) });
      const create = (strict: boolean) =>
        danube.createProducer({ topic: topic(), schema: schema(strict), dispatch: "reliable" });
      const { send } = await create(false);
      const reader = await read(topic());
      const before = warnings.length;
      await send({ ...value, note2: "lost" });
      await send({ ...value, note2: "lost, too" });
      equal(warnings.slice(before), []);
      equal(
        (await reader.take(2)).map(({ text }) => text),
        ["\x02\x02x", "\x02\x02x"],
      );
      equal(await failure((await create(true)).send({ ...value, note2: "lost" })), "SCHEMA_REJECTED not-sent");
    },
  },
  {
    name: "Avro longs, unions, timestamps and decimals pass the broker's payload validation",
    async run(context) {
      const schema = recordOf(
        { name: "long", type: "long" },
        { name: "number", type: ["null", "int", "long", "double"], default: null },
        { name: "note", type: ["string", "null"], default: null },
        { name: "at", type: { type: "long", logicalType: "timestamp-micros" } },
        { name: "exactly", type: { type: "long", logicalType: "timestamp-nanos" } },
        { name: "price", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } },
      );
      const rows = avro<object>(context.subject(), { schema });
      const numbers = [undefined, 5, 2 ** 40, 2n ** 62n, 0.1];
      const at = new Date();
      const values = numbers.map((number) => ({ long: 2n ** 62n + 1n, number, at, exactly: at, price: "-12.34" }));
      await accepted(context.connect(), context, "rows", rows, values);
    },
  },
  {
    name: "tags Avro messages with the schema version",
    async run(context) {
      await registeredAs(context.connect(), context, avro(context.subject(), { schema: row }), "avro", value);
    },
  },
  {
    name: "an Avro producer rejects an unregistered definition with SCHEMA_MISMATCH",
    async run({ connect, topic, subject }) {
      const warnings: string[] = [];
      const danube = connect({ onEvent: recordWarnings(warnings) });
      const [old, schema] = [recordOf({ name: "a", type: "int" }), recordOf({ name: "b", type: "int", default: 0 })];
      await danube.schemas.register(subject(), { type: "avro", definition: old });
      equal(
        await codeOf(danube.createProducer({ topic: topic(), schema: avro(subject(), { schema }) })),
        "SCHEMA_MISMATCH",
      );
      equal(await codeOf(danube.schemas.topicConfig(topic())), "TOPIC_NOT_FOUND");
      equal(warnings, []);
      equal((await danube.schemas.versions(subject())).length, 1, "versions");
    },
  },
  {
    name: "payload validation accepts Avro datums and rejects containers and JSON",
    async run(context) {
      const danube = context.connect();
      const rows = (label: string) => raw(context.subject(label), "avro", row);
      await accepted(danube, context, "accepted", avro(context.subject("accepted"), { schema: row }), [value]);
      await expectRejected(danube, context, "container", rows("containers"), containerOf(value), datumOf(value));
      // Not `value`, whose 19 bytes of JSON are a valid datum too.
      await expectRejected(danube, context, "json", rows("jsons"), utf8('{"id":1,"note":"long"}'), datumOf(value));
      await expectRejected(danube, context, "nothing", rows("nothing"), new Uint8Array(0));
    },
  },
  {
    name: 'the "enforce" policy accepts an Avro datum if payload validation is off',
    async run(context) {
      const schema = avro(context.subject(), { schema: row });
      const { send } = await checkedProducer(context.connect(), context, "marked", schema, { policy: "enforce" });
      await send(value);
    },
  },
];
