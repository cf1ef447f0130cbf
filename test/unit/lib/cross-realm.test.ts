import { describe, expect, test } from "vitest";
import { type ConnectOptions, connect, int64, json, type ProducerOptions, text } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { classOf, isBytes, isError, isPlainObject, isTypeError } from "../../../src/lib/cross-realm.ts";
import { avro } from "../../../src/schema/avro/avro.ts";
import { foreign, polyfilledSignal } from "../../support/foreign.ts";

describe("type guards", () => {
  test("recognize values from another realm", () => {
    expect(foreign("new Uint8Array(1)") instanceof Uint8Array).toBe(false);
    expect([isBytes(foreign("new Uint8Array(1)")), isBytes(Buffer.alloc(1))]).toEqual([true, true]);
    for (const other of [
      "new Uint16Array(1)",
      "new DataView(new ArrayBuffer(1))",
      "new ArrayBuffer(1)",
      "[1]",
      "'x'",
    ]) {
      expect([other, isBytes(foreign(other))]).toEqual([other, false]);
    }
    // A spoofed tag is not enough.
    expect(isBytes({ [Symbol.toStringTag]: "Uint8Array" })).toBe(false);
    expect([
      isError(foreign("new RangeError('x')")),
      isError(new DOMException("x")),
      isError({ message: "x" }),
    ]).toEqual([true, true, false]);
    expect([isTypeError(foreign("new TypeError('x')")), isTypeError(foreign("new Error('x')"))]).toEqual([true, false]);
    expect([isPlainObject(foreign("{}")), isPlainObject(Object.create(null)), isPlainObject({})]).toEqual([
      true,
      true,
      true,
    ]);
    for (const other of ["new Map()", "new Date()", "[]", "new (class A {})()", "null", "() => {}"]) {
      expect([other, isPlainObject(foreign(other))]).toEqual([other, false]);
    }
    expect([classOf(foreign("new Map()")), classOf(foreign("Promise.resolve()"))]).toEqual(["Map", "Promise"]);
  });
});

describe("an application in another realm", () => {
  const topic = "/default/realms";

  async function use<T>(fn: (danube: ReturnType<typeof connect>) => Promise<T>, options: Partial<ConnectOptions> = {}) {
    await using broker = await startBroker();
    await using danube = connect({ brokers: broker.urls, ...options });
    const result = await fn(danube);
    return { result, sent: broker.messages(topic) };
  }

  test("can publish with cross-realm bytes and options", async () => {
    const { sent } = await use(async (danube) => {
      const { send } = await danube.createProducer(
        foreign<ProducerOptions>(`{ topic: "${topic}", partitions: undefined }`),
      );
      await send(foreign("new Uint8Array([104, 105])"), foreign(`{ key: "k", attributes: { a: "1" } }`));
    });
    expect(sent).toMatchObject([{ text: "hi", key: "k", attributes: { a: "1" } }]);
  });

  test("cannot pass a Map or an array as attributes", async () => {
    await use(async (danube) => {
      const { send } = await danube.createProducer({ topic });
      for (const attributes of ["new Map([['a', '1']])", "[['a', '1']]"]) {
        await expect(send("x", { attributes: foreign(attributes) })).rejects.toThrow('"attributes"');
      }
    });
  });

  test("can use a custom schema that returns cross-realm values", async () => {
    await use(async (danube) => {
      const encode = (value: string) => foreign<Uint8Array>(value);
      const { send } = await danube.createProducer({ topic, schema: { subject: "own", encode } });
      await send("new Uint8Array(1)");
      await expect(send("(() => { throw new TypeError('mine') })()")).rejects.toThrow(/^mine$/);
      await expect(send("(() => { throw new RangeError('odd') })()")).rejects.toMatchObject({
        code: "SCHEMA_REJECTED",
        message: "the message does not match schema own: odd",
      });
      // An unhandled rejection would terminate the process.
      await expect(send("Promise.reject(new Error('late'))")).rejects.toThrow(
        '"schema.encode" must return a Uint8Array',
      );
    });
  });

  test("can use cross-realm values with the built-in schemas", () => {
    const record = {
      type: "record",
      name: "R",
      fields: [
        { name: "b", type: "bytes" },
        { name: "m", type: { type: "map", values: "int" } },
      ],
    };
    const value = foreign<object>("{ b: new Uint8Array([1]), m: { a: 1 } }");
    const schema = avro<object>("s", { schema: record, encoding: "datum" });
    expect(schema.decode?.(schema.encode(value))).toEqual({ b: Buffer.from([1]), m: { a: 1 } });
    expect(json("s").encode(foreign("{ at: new Date(0) }"))).toEqual(
      new TextEncoder().encode('{"at":"1970-01-01T00:00:00.000Z"}'),
    );
    for (const schema of [text("s"), int64("s")]) {
      expect(schema.decode?.(foreign("new Uint8Array([48, 48, 48, 48, 48, 48, 48, 48])"))).toBeDefined();
    }
  });

  test("can cancel send() and createProducer() with a polyfilled AbortSignal", async () => {
    await use(async (danube) => {
      const { send } = await danube.createProducer({ topic });
      const [sending, creating, before] = [polyfilledSignal(), polyfilledSignal(), polyfilledSignal()];
      const sent = send("x", { signal: sending.signal });
      sending.abort();
      await expect(sent).rejects.toMatchObject({ code: "CANCELED" });
      const created = danube.createProducer({ topic: "/default/other", signal: creating.signal });
      creating.abort();
      await expect(created).rejects.toMatchObject({ code: "CANCELED" });
      before.abort();
      await expect(send("x", { signal: before.signal })).rejects.toMatchObject({
        code: "CANCELED",
        outcome: "not-sent",
      });
      for (const invalid of [new AbortController(), {}, null, "signal", new EventTarget()]) {
        await expect(send("x", { signal: invalid as AbortSignal })).rejects.toThrow('"signal" must be an AbortSignal');
      }
    });
  });
});
