import { double, int64, json, type Schema, text } from "@danube-messaging/client";
import { protobuf } from "@danube-messaging/client/protobuf";
import { MsgIDSchema } from "../../gen/danube/danube_api_pb.ts";
import { equal } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { accepted, checkedProducer, expectRejected, failure } from "./schema-checks.ts";
import { objectOf, raw } from "./support.ts";

const orders = objectOf({ id: "integer", "note?": "string" });

/** Broker-side validation policies. */
export const schemaPolicyCases: Case[] = [
  {
    name: "payload validation accepts valid text, numbers and JSON",
    async run(context) {
      const { connect, subject } = context;
      const danube = connect();
      await accepted(danube, context, "text", text(subject("text")), ["", "日本"]);
      await accepted(danube, context, "int64", int64(subject("int64")), [-1n]);
      await accepted(danube, context, "double", double(subject("double")), [0.5]);
      await accepted(danube, context, "proto", protobuf(subject("proto"), MsgIDSchema), [{ topicName: "x" }]);
      await accepted(danube, context, "json", json(subject("json"), { schema: orders }), [
        { id: 1 },
        { id: 2, note: "x" },
      ]);
      await accepted(danube, context, "any", json(subject("any")), [null, { id: "x" }]);
      await accepted(danube, context, "bytes", raw(subject("bytes"), "bytes"), [Uint8Array.of(255)]);
    },
  },
  {
    name: "payload validation rejects malformed payloads with SCHEMA_REJECTED",
    async run(context) {
      const { connect, subject } = context;
      const danube = connect();
      const utf8 = (text: string) => new TextEncoder().encode(text);
      await expectRejected(danube, context, "text", raw(subject("text"), "string"), Uint8Array.of(0xff), utf8("text"));
      await expectRejected(
        danube,
        context,
        "number",
        raw(subject("number"), "number"),
        new Uint8Array(8),
        utf8("-1.5e3"),
      );
      await expectRejected(
        danube,
        context,
        "json",
        raw(subject("json"), "json_schema", orders),
        utf8('{"id":"1"}'),
        utf8('{"id":1}'),
      );
      await expectRejected(
        danube,
        context,
        "no-json",
        raw(subject("no-json"), "json_schema", orders),
        utf8("id=1"),
        utf8('{"id":1}'),
      );
    },
  },
  {
    name: "client and broker validation agree across JSON Schema drafts",
    async run(context) {
      const danube = context.connect();
      for (const [label, schema, good, bad] of parityCases) {
        await accepted(danube, context, label, json(context.subject(label), { schema }), good);
        const create = (schema: Schema<never, unknown>) =>
          danube.createProducer({ topic: context.topic(label), schema, name: "again" });
        const checked = await create(json(context.subject(label), { schema }));
        const unchecked = await create(raw(context.subject(label), "json_schema", schema));
        for (const value of bad) {
          equal(await failure(checked.send(value as never)), "SCHEMA_REJECTED not-sent", label);
          const payload = new TextEncoder().encode(JSON.stringify(value));
          equal(await failure(unchecked.send(payload as never)), "SCHEMA_REJECTED rejected", label);
        }
      }
    },
  },
  {
    name: 'the "enforce" policy checks only the schema ID if payload validation is off',
    async run(context) {
      const { connect, subject } = context;
      const danube = connect();
      const schema = raw(subject(), "string");
      const { send } = await checkedProducer(danube, context, "text", schema, { policy: "enforce" });
      await send(Uint8Array.of(0xff));
    },
  },
  {
    name: 'the "warn" and "none" policies accept invalid payloads and messages without a schema ID',
    async run(context) {
      const { connect, topic, subject } = context;
      const danube = connect();
      const schema = raw(subject(), "number");
      const tagged = await danube.createProducer({ topic: topic(), schema });
      const untagged = await danube.createProducer({ topic: topic(), name: "unmarked" });
      const { schemaId } = await danube.schemas.latest(subject());
      const initial = { subject: subject(), schemaId, policy: "none" as const, payloadValidation: false };
      equal(await danube.schemas.topicConfig(topic()), initial);
      for (const policy of ["warn", "none"] as const) {
        await danube.schemas.validationPolicy(topic(), { policy, payloadValidation: true });
        await tagged.send(new Uint8Array(3));
        await untagged.send("x");
      }
    },
  },
  {
    name: "payload validation uses the version of each message",
    async run(context) {
      const { connect, topic, subject } = context;
      const danube = connect();
      const first = await checkedProducer(danube, context, "orders", raw(subject(), "json_schema", orders));
      const next = objectOf({ "id?": "integer", "note?": "string" });
      const schema = json(subject(), { schema: next, register: "evolve" });
      const second = await danube.createProducer({ topic: topic("orders"), name: "second", schema });
      equal(await failure(first.send(new TextEncoder().encode("{}"))), "SCHEMA_REJECTED rejected");
      await second.send({});
    },
  },
];

const draft = (number: string) => ({ $schema: `http://json-schema.org/draft-${number}/schema#` });
const email = { properties: { to: { type: "string", format: "email" } } };
const tree = {
  $id: "tree",
  $dynamicAnchor: "node",
  properties: { data: true, children: { type: "array", items: { $dynamicRef: "#node" } } },
};

/** Schemas, with values that both the client and the broker accept, and values that both reject. */
const parityCases: [label: string, schema: object, good: unknown[], bad: unknown[]][] = [
  ["formats-today", email, [{ to: "nobody" }], [{ to: 5 }]],
  ["formats-2019", { $schema: "https://json-schema.org/draft/2019-09/schema", ...email }, [{ to: "nobody" }], []],
  ["formats-07", { ...draft("07"), ...email }, [{ to: "a@example.com" }], [{ to: "nobody" }]],
  ["formats-04", { ...draft("04"), ...email }, [{ to: "a@example.com" }], [{ to: "nobody" }]],
  ["unknown-formats", { ...draft("07"), items: { format: "uuid" } }, [["x"]], []],
  ["keywords-04", { ...draft("04"), const: 1, maximum: 3, exclusiveMaximum: true }, [2], [3]],
  ["keywords-06", { ...draft("06"), const: 1, if: true, else: false, dependentRequired: { a: ["b"] } }, [1], [2]],
  ["patterns", { pattern: "^\\d\\-\\d$" }, ["1-2"], ["1_2"]],
  ["patterns-lines", { pattern: "^a.b}$" }, ["a\rb}", "a\u2028b}"], ["a\nb}"]],
  ["patterns-classes", { pattern: "\\A[[:alpha:]\\_]+\\z" }, ["a_b"], ["a1", "é"]],
  ["patterns-elsewhere", { pattern: "^(?P<letter>\\pL)[]\\x{e9}]$" }, ["a]", "éé"], ["a[", "1]"]],
  ["trees", { $ref: "tree", $defs: { tree } }, [{ children: [{ data: 1 }] }], [{ children: [{ children: 5 }] }]],
  [
    "strict-trees",
    {
      $id: "https://example.com/strict",
      $dynamicAnchor: "node",
      $ref: "tree",
      unevaluatedProperties: false,
      $defs: { tree },
    },
    [{ children: [{ data: 1 }] }],
    [{ children: [{ daat: 1 }] }],
  ],
];
