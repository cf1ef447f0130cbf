import { avro } from "@danube-messaging/client/avro";
import { codeOf, equal } from "./assert.ts";
import type { Case } from "./fixture.ts";
import {
  accepted,
  checkedProducer,
  createRawProducer,
  expectRejected,
  failure,
  registeredAs,
  roundTrip,
} from "./schema-checks.ts";
import { raw, recordOf, recordWarnings } from "./support.ts";

const encodings = ["datum", "container", "json"] as const;
const row = recordOf({ name: "id", type: "int" }, { name: "note", type: "string", default: "" });
const value = { id: 1, note: "x" };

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
    name: "round-trips an Avro record in the datum, container and JSON encodings",
    async run(context) {
      const users: User[] = [alice, { ...alice, username: "Bøb", age: -1, active: false }];
      for (const encoding of encodings) {
        const schema = avro<User>(context.subject(encoding), { schema: user, encoding });
        const arrived = await roundTrip(context, schema, users);
        // avsc returns instances of a generated class.
        equal(
          arrived.map((user) => ({ ...user })),
          users.map((user) => ({ ...user })),
          encoding,
        );
      }
    },
  },
  {
    name: "rejects a value that violates the Avro schema with SCHEMA_REJECTED",
    async run({ connect, topic, subject }) {
      const danube = connect();
      const schema = avro<object>(subject(), { schema: row, encoding: "container" });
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
        avro<object>(subject(), { schema: row, encoding: "json", ...(strict ? { register: false } : { strict }) });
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
        [JSON.stringify(value), JSON.stringify(value)],
      );
      equal(await failure((await create(true)).send({ ...value, note2: "lost" })), "SCHEMA_REJECTED not-sent");
    },
  },
  {
    name: "Avro longs, unions, timestamps and decimals pass the broker's payload validation",
    needs: ["topicSchemaConfig"],
    async run(context) {
      const schema = recordOf(
        { name: "long", type: "long" },
        { name: "number", type: ["null", "int", "long", "double"], default: null },
        { name: "note", type: ["string", "null"], default: null },
        { name: "at", type: { type: "long", logicalType: "timestamp-micros" } },
        { name: "exactly", type: { type: "long", logicalType: "timestamp-nanos" } },
        { name: "price", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } },
      );
      const rows = avro<object>(context.subject(), { schema, encoding: "container" });
      const numbers = [undefined, 5, 2 ** 40, 2n ** 62n, 0.1];
      const at = new Date();
      const values = numbers.map((number) => ({ long: 2n ** 62n + 1n, number, at, exactly: at, price: "-12.34" }));
      await accepted(context.connect(), context, "rows", rows, values);
    },
  },
  {
    name: "tags Avro messages with the schema version in every encoding",
    needs: ["registry"],
    async run(context) {
      const danube = context.connect();
      for (const encoding of encodings) {
        const schema = avro(context.subject(encoding), { schema: row, encoding });
        await registeredAs(danube, context, schema, "avro", value);
      }
    },
  },
  {
    name: "the Avro datum encoding rejects an unregistered definition with SCHEMA_MISMATCH",
    needs: ["registry"],
    async run({ connect, topic, subject }) {
      const warnings: string[] = [];
      const danube = connect({ onEvent: recordWarnings(warnings) });
      const [old, schema] = [recordOf({ name: "a", type: "int" }), recordOf({ name: "b", type: "int", default: 0 })];
      await danube.schemas.register(subject(), { type: "avro", definition: old });
      const create = (encoding: "datum" | "container") =>
        danube.createProducer({ topic: topic(), schema: avro(subject(), { schema, encoding }) });
      equal(await codeOf(create("datum")), "SCHEMA_MISMATCH");
      equal(await codeOf(danube.schemas.topicConfig(topic())), "TOPIC_NOT_FOUND");
      equal(warnings, []);
      await create("container");
      equal(warnings, ["SCHEMA_DIFFERS"]);
      equal((await danube.schemas.versions(subject())).length, 1, "versions");
    },
  },
  {
    name: "payload validation accepts Avro containers and rejects the datum and JSON encodings",
    needs: ["topicSchemaConfig"],
    async run(context) {
      const danube = context.connect();
      const schemaFor = (encoding: (typeof encodings)[number]) =>
        avro(context.subject(encoding), { schema: row, encoding });
      const rows = (label: string) => raw(context.subject(label), "avro", row);
      await accepted(danube, context, "accepted", schemaFor("container"), [value]);
      const container = schemaFor("container").encode(value);
      await expectRejected(danube, context, "datum", rows("datums"), schemaFor("datum").encode(value), container);
      await expectRejected(danube, context, "json", rows("jsons"), schemaFor("json").encode(value), container);
      await expectRejected(danube, context, "nothing", rows("nothing"), new Uint8Array(0));
    },
  },
  {
    name: 'the "enforce" policy accepts an Avro datum if payload validation is off',
    needs: ["topicSchemaConfig"],
    async run(context) {
      const schema = avro(context.subject(), { schema: row, encoding: "datum" });
      const { send } = await checkedProducer(context.connect(), context, "marked", schema, { policy: "enforce" });
      await send(value);
    },
  },
  {
    name: "falls back to a bytes schema for Avro if the broker has no schema registry",
    needs: ["inlineSchema"],
    run: (context) => createRawProducer(context, avro(context.subject(), { schema: row, encoding: "datum" })),
  },
];
