import { expect, expectTypeOf, test, vi } from "vitest";
import type { Handler, Message } from "../../../src/entries/main.ts";
import { createTestContext, createTestMessage } from "../../../src/entries/testing.ts";

test.each([
  [undefined, ""],
  ["é", "é"],
  [Uint8Array.of(104, 105), "hi"],
  [{ total: 5n }, '{"total":"5"}'],
  [null, "null"],
])("derives the bytes from the payload %o", (payload, text) => {
  const message = createTestMessage<unknown>(payload === undefined ? {} : { payload });
  expect(message.text()).toBe(text);
  expect(message.payload).toEqual(payload === undefined ? new Uint8Array() : payload);
});

test("uses the message bytes as the default payload", () => {
  const message = createTestMessage({ bytes: new TextEncoder().encode('{"a":1}') });
  expectTypeOf(message).toExtend<Message>();
  expect([message.payload, message.json()]).toEqual([message.bytes, { a: 1 }]);
  expect(message.id).not.toBe(createTestMessage().id);
});

test("accepts a schema", () => {
  const schema = { schemaId: 1n, version: 2 };
  expect(createTestMessage({ schema }).schema).toEqual(schema);
});

test("records replies, checkpoints, and only the first call to ack() or nack()", async () => {
  const handler: Handler<{ total: number }> = async ({ payload, reply, ack, nack }, { checkpoint, signal }) => {
    signal.throwIfAborted();
    await checkpoint({ step: 1 });
    await reply(payload.total + 1);
    nack({ delayMs: 5 });
    ack();
  };
  const message = createTestMessage({ payload: { total: 1 } });
  const context = createTestContext();
  expect(message.outcome).toBeUndefined();

  await handler(message, context);

  expect(message).toMatchObject({ outcome: "nack", nackOptions: { delayMs: 5 }, replies: [2] });
  expect(context.checkpoints).toEqual([{ step: 1 }]);
});

test("keeps overridden properties", () => {
  const ack = vi.fn();
  const signal = AbortSignal.abort();
  const message = createTestMessage({ ack, key: "k", attempt: 3, text: () => "custom" });
  message.ack();
  expect([ack.mock.calls.length, message.key, message.attempt, message.text()]).toEqual([1, "k", 3, "custom"]);
  expect(createTestContext({ signal }).signal).toBe(signal);
});
