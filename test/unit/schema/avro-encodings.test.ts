import { describe, expect, test } from "vitest";
import { connectAdmin, deployTopic } from "../../../src/entries/admin.ts";
import { type AvroEncoding, avro } from "../../../src/entries/avro.ts";
import { defineTopic, lazyProducer } from "../../../src/entries/main.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { createFixture } from "../../support/fixture.ts";
import { take } from "../../support/stored.ts";

const record = (fields: Record<string, unknown>, extra: object = {}) => ({
  type: "record",
  name: "R",
  fields: Object.entries(fields).map(([name, type]) => ({ name, type, ...extra })),
});
const write = (schema: object, value: unknown, encoding?: AvroEncoding) =>
  anyAvro("s", { schema, encoding }).encode(value);
const read = (schema: object, data: string | Uint8Array, encoding?: AvroEncoding) =>
  avro("s", { schema, encoding }).decode?.(Buffer.from(data));

const topic = "/default/orders";
const order = record({ id: "int", note: "string" });
const jsonEncodings = ["json", "plain-json"] as const;

describe.each([undefined, "datum", "container", ...jsonEncodings] as const)(
  "a consumer with the encoding %s",
  (encoding) => {
    test("reads the datums and containers of its own and of another version", () => {
      const value = { id: 1, note: "a" };
      const other = record({ note: "string", id: "int" });
      const decodeOther = avro("s", { schema: order, encoding }).decodeWith?.(JSON.stringify(other));
      for (const written of ["datum", "container"] as const) {
        expect(read(order, write(order, value, written), encoding)).toEqual(value);
        expect(decodeOther?.(write(other, value, written))).toEqual(value);
      }
    });

    test.each<[string, object, unknown]>([
      ["a container", order, { id: -40, note: `j\x01${"x".repeat(47)}` }],
      ["a JSON object", order, { id: -62, note: "aa:bb:cc:dd:ee:ff" }],
      ["a JSON object with a member", order, { id: -62, note: 'a":"bb:cc:dd:ee:f' }],
      ["JSON after a space", record({ body: "string" }), { body: '{"a":1,"b":2345}' }],
      ["a JSON number", record({ code: "string" }), { code: "1".repeat(25) }],
    ])("reads a datum that starts like %s", (_, schema, value) => {
      expect(read(schema, write(schema, value), encoding)).toEqual(value);
    });

    test("reports a truncated container as such, even if it is a valid datum", () => {
      const file = write(order, { id: 1, note: "a" }, "container");
      expect(() => read(order, file.subarray(0, 51), encoding)).toThrow("truncated");
    });
  },
);

describe.each(jsonEncodings)("a consumer with the encoding %s", (encoding) => {
  test("reads JSON of any length, although one length is also a valid datum", () => {
    for (let length = 0; length < 40; length++) {
      const value = { n: 1, s: "x".repeat(length) };
      expect(read(record({ n: "int", s: "string" }), JSON.stringify(value), encoding)).toEqual(value);
    }
    expect(read(record({ t: "double" }), '{"t":21}', encoding)).toEqual({ t: 21 });
    expect(read({ type: "double" }, "21.53125", encoding)).toBe(21.53125);
    expect(read({ type: "int" }, "12", encoding)).toBe(12);
  });

  test("does not read invalid JSON as a datum", () => {
    expect(() => read(record({ t: "double" }), '{"t":""}', encoding)).toThrow('t must be "double"');
  });

  test.each<[string, object, unknown]>([
    ["{}", record({ x: "int", y: "int" }, { default: 0 }), { x: -62, y: -63 }],
    ["5", { type: "int" }, -27],
    ['"Display size: 24"', { type: "string" }, 'Display size: 24"'],
  ])("rejects %s, which can be JSON or a datum", (text, schema, datum) => {
    expect(() => read(schema, text, encoding)).toThrow("valid both as JSON and as a datum");
    expect(read(schema, text)).toEqual(datum);
  });
});

test.each<[object, string]>([
  [order, '{"id":1,"note":"abc"}'],
  [{ type: "array", items: "int" }, "[1]"],
])("a consumer without a JSON encoding names the option that reads JSON", (schema, text) => {
  expect(() => read(schema, text)).toThrow('set "encoding" to "json" or "plain-json"');
});

describe.each(["container", ...jsonEncodings] as const)("the encoding %s", (encoding) => {
  const schema = avro("orders-value", { schema: order, encoding });
  const refusal = /"encoding" must be "datum".*upgrade the consumers first/;

  test("is refused for sending, before anything is written", async () => {
    const { broker, danube } = await createFixture();
    await expect(danube.createProducer({ topic, schema: { ...schema } })).rejects.toThrow(refusal);
    await expect(danube.createRequester({ topic, schema })).rejects.toThrow(refusal);
    expect(() => lazyProducer(danube, { topic, schema })).toThrow(refusal);
    expect(() => schema.encode({ id: 1, note: "a" })).toThrow(refusal);
    expect([broker.topics(), await danube.schemas.subjects()]).toEqual([[], []]);
  });

  test("is refused for a reply", async () => {
    const { danube } = await createFixture();
    const service = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
    const { request } = await danube.createRequester({ topic });
    void request("hello").catch(() => {});
    for await (const message of service.messages({ limit: 1 })) {
      await expect(message.reply({ id: 1, note: "a" }, { schema })).rejects.toThrow(refusal);
    }
  });

  test("can be deployed and consumed through a shared definition, while producers send datums", async () => {
    const { broker, danube } = await createFixture();
    await using admin = connectAdmin(broker.adminUrl);
    const orders = defineTopic({ topic, schema, subscriptions: [{ name: "billing" }] });
    await deployTopic(danube, admin, orders);
    const billing = await danube.subscribe(orders.consumers.billing);
    const { send } = await danube.createProducer({
      ...orders.producer,
      schema: avro("orders-value", { schema: order }),
    });
    await send({ id: 1, note: "a" });
    expect(await take(billing, 1)).toMatchObject([{ payload: { id: 1, note: "a" } }]);
  });
});
