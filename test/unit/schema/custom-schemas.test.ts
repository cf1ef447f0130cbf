import { expect, test } from "vitest";
import { z } from "zod";
import { int64, json, lazyProducer, type Schema, text } from "../../../src/entries/main.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { createFixture, failure, warningsOf } from "../../support/fixture.ts";
import { thrown } from "../../support/outcomes.ts";

const topic = "/default/orders";
const subject = "orders-value";
const create = { dispatch: "reliable" } as const;

/** Sends `value` twice, and returns what a consumer with the schema `reader` gets. */
async function deliver<T>(writer: Schema<T, unknown>, reader: object, value: T) {
  const { danube } = await createFixture();
  const orders = await danube.subscribe({
    topic,
    subscription: "app",
    create,
    schema: reader as Schema<never, unknown>,
  });
  const { send } = lazyProducer(danube, { topic, schema: writer });
  await Promise.all([send(value), send(value)]);
  const payloads: unknown[] = [];
  await orders.run(async (message) => void payloads.push(await message.payload), { limit: 2, retries: 0 });
  expect(payloads[1]).toEqual(payloads[0]);
  return { payload: payloads[0], warnings: warningsOf(danube).filter((code) => code !== "SCHEMA_DIFFERS") };
}

const wrap = <T>(base: Schema<T, unknown>) => ({ ...base, decode: (bytes: Uint8Array) => [base.decode?.(bytes)] });
const record = (encoding: "datum" | "plain-json", ...fields: object[]) =>
  anyAvro(subject, { encoding, schema: { type: "record", name: "Order", fields } });
const id = { name: "id", type: "int" };
const note = { name: "note", type: "string", default: "none" };

test("a wrapper of json() decodes, and still validates", async () => {
  const reader = wrap(json(subject, { schema: { type: "object", required: ["id"] } }));
  expect(await deliver(json(subject), reader, { id: 1 })).toEqual({ payload: [{ id: 1 }], warnings: [] });
  expect(() => reader.decode(json(subject).encode({}))).toThrow('"id"');
});

test("a wrapper of avro() decodes the messages of another version, even if it changes their bytes", async () => {
  const withHeader = (base: Schema<unknown>): Schema<unknown> => ({
    ...base,
    encode: (value) => Uint8Array.of(7, ...base.encode(value)),
    decode: (bytes) => [base.decode?.(bytes.subarray(1))],
  });
  expect(await deliver(withHeader(record("datum", id)), withHeader(record("datum", note, id)), { id: 1 })).toEqual({
    payload: [{ id: 1, note: "none" }],
    warnings: [],
  });
});

test("a wrapper of avro() that replaces decodeWith too is applied once", async () => {
  const base = record("datum", note, id);
  const decodeWith = (definition: string) => (bytes: Uint8Array) => [base.decodeWith?.(definition)(bytes)];
  const { payload } = await deliver(record("datum", id), { ...wrap(base), decodeWith }, { id: 1 });
  expect(payload).toEqual([{ id: 1, note: "none" }]);
});

test("a wrapper of avro() that cannot see the writer's version rejects its messages", async () => {
  const base = record("datum", note, id);
  const reader = { ...base, decode: (bytes: Uint8Array) => Promise.resolve(bytes).then(base.decode) };
  const { danube } = await createFixture();
  const orders = await danube.subscribe({ topic, subscription: "app", create, schema: reader });
  await lazyProducer(danube, { topic, schema: record("datum", id) }).send({ id: 1 });
  const { value: message } = await orders.messages({ limit: 1 })[Symbol.asyncIterator]().next();
  expect(thrown(() => message.payload)).toMatchObject(failure("SCHEMA_REJECTED", /original "decode" synchronously/));
});

test("a wrapper of avro() keeps its own errors for the messages of another version", () => {
  const reader = {
    ...record("datum", note, id),
    decode() {
      throw new Error("bad signature");
    },
  };
  const writer = record("datum", id);
  expect(() => reader.decodeWith?.(writer.definition as string)(writer.encode({ id: 1 }))).toThrow("bad signature");
});

test("a wrapper of int64() encodes and decodes", async () => {
  const base = int64(subject);
  const inCents = { ...base, encode: (value: number) => base.encode(100 * value) };
  expect(await deliver(inCents, wrap(base), 1)).toEqual({ payload: [100n], warnings: [] });
});

test("a decoder keeps its this", async () => {
  class Versioned {
    readonly #decoder = new TextDecoder();
    definition = "";
    decode(bytes: Uint8Array): string {
      return this.#decoder.decode(bytes);
    }
    decodeWith(): (bytes: Uint8Array) => string {
      return (bytes) => this.decode(bytes);
    }
  }
  expect((await deliver(text(subject), new TextDecoder(), "a")).payload).toBe("a");
  const base = json(subject, { schema: { type: "integer" } });
  expect((await deliver(base, new Versioned(), 1)).payload).toBe("1");
  expect((await deliver(base, Object.assign(new Versioned(), { definition: base.definition }), 1)).payload).toBe("1");
});

test("plain-json reads a renamed field through its alias", async () => {
  const reader = record("plain-json", { ...note, name: "comment", aliases: ["note"] });
  expect((await deliver(record("plain-json", note), reader, { note: "a" })).payload).toEqual({ comment: "a" });
});

test.each([
  { written: { amount: 5 }, read: { Refund: { refunded: 5 } } },
  { written: { amount: 5, card: 1, added: 2 }, read: { Payment: { amount: 5, card: 1 } } },
])("an alias selects the record of a union only if that keeps more: $written", async ({ written, read }) => {
  const int = (name: string, ...aliases: string[]) => ({ name, type: "int", aliases });
  const type = [
    { type: "record", name: "Canceled", fields: [] },
    { type: "record", name: "Refund", fields: [int("refunded", "amount")] },
    { type: "record", name: "Payment", fields: [int("amount"), int("card")] },
  ];
  const reader = record("plain-json", { name: "event", type });
  await reader.prepare?.();
  expect(reader.decode?.(new TextEncoder().encode(JSON.stringify({ event: written })))).toEqual({ event: read });
});

test.each([
  { type: "string", comment: "none" },
  { type: ["string", "null"], comment: null },
])("a renamed field of type $type reads null as $comment", async ({ type, comment }) => {
  const writer = record("plain-json", { name: "note", type: ["null", "string"] });
  const reader = record("plain-json", { name: "comment", aliases: ["note"], type, default: "none" });
  expect((await deliver(writer, reader, { note: null })).payload).toEqual({ comment });
});

/** As in big.js, the prototype is an object literal. */
const amountMethods = {
  toJSON(this: { cents: number }) {
    return (this.cents / 100).toFixed(2);
  },
};
const amount = (text: string) => Object.assign(Object.create(amountMethods), { cents: 100 * Number(text) });

test("a default keeps its methods", async () => {
  const schema = json(subject, { schema: z.object({ discount: z.string().default("1").transform(amount) }) });
  expect(JSON.stringify((await deliver(json(subject), schema, {})).payload)).toBe('{"discount":"1.00"}');
});

test("a payload keeps its methods while a lazy producer prepares its schema", async () => {
  const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
  const { payload } = await deliver({ subject, encode, prepare: async () => {} }, new TextDecoder(), [amount("2")]);
  expect(payload).toBe('["2.00"]');
});

test.each([{}, { title: "Shipping" }])("a JSON Schema may repeat a subschema with its ID: %j", async (extra) => {
  const address = { $id: "Address", type: "object", properties: { city: { type: "string" } } };
  const schema = json(subject, { schema: { properties: { billing: address, shipping: { ...address, ...extra } } } });
  const value = { shipping: { city: "Linz" } };
  expect(await deliver(schema, schema, value)).toEqual({ payload: value, warnings: [] });
  expect(() => schema.encode({ shipping: { city: 1 } })).toThrow(/city/);
});
