import { setTimeout as sleep } from "node:timers/promises";
import * as api from "@opentelemetry/api";
import { expect, test } from "vitest";
import type { HandlerContext, Message } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { createFixture, failure } from "../../support/fixture.ts";

const topic = "/default/orders";
const dead = "/default/failed";
const billing = { topic, subscription: "billing", create: { dispatch: "reliable" } } as const;

function throwing(): never {
  throw new Error("trap");
}
const revoked = Proxy.revocable({}, {});
revoked.revoke();
const thrown: Record<string, unknown> = {
  undefined,
  symbol: Symbol("s"),
  "no prototype": Object.create(null),
  "a proxy that throws": new Proxy({}, { get: throwing, getPrototypeOf: throwing, has: throwing }),
  "a revoked proxy": revoked.proxy,
  "throwing getters": Object.defineProperties(new Error("x"), { message: { get: throwing }, name: { get: throwing } }),
  "a symbol as message": Object.assign(new Error("x"), { message: Symbol("m") }),
};
const names = Object.keys(thrown);

test.each([false, true])(
  "dead-letters a request regardless of the value that its handler throws (telemetry: %s)",
  { tags: "sampled" },
  async (traced) => {
    const { danube, client, broker } = await createFixture();
    const service = client(traced ? { telemetry: openTelemetry(api) } : {});
    const orders = await service.subscribe({ ...billing, deadLetter: dead });
    const handler = ({ text }: Message) => {
      throw thrown[text()];
    };
    const running = orders.run(handler, {
      retries: 1,
      limit: names.length,
      handlerTimeoutMs: traced ? 60_000 : undefined,
    });
    const { request } = await danube.createRequester({ topic });
    for (const name of names) {
      await expect(request(name)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    }
    expect(await running).toMatchObject({ handled: 0, failed: names.length });
    expect(broker.messages(dead).map(({ text }) => text)).toEqual(names);
    expect(JSON.stringify(service.status().events)).toContain("handler-failed");
  },
);

test("dead-letters a message whose handler repeatedly exceeds handlerTimeoutMs", async () => {
  const { danube, broker } = await createFixture();
  const orders = await danube.subscribe({ ...billing, deadLetter: dead });
  await broker.publish(topic, "hangs");
  await broker.publish(topic, "fine");
  const signals: AbortSignal[] = [];
  const handler = async ({ text }: Message, { signal }: HandlerContext) => {
    signals.push(signal);
    // The other message waits for no timer, so a busy machine cannot make it time out.
    if (text() === "hangs") {
      await sleep(60_000, undefined, { signal });
    }
  };
  expect(await orders.run(handler, { handlerTimeoutMs: 300, retries: 1, limit: 2 })).toMatchObject({
    handled: 1,
    failed: 1,
  });
  const timeout = failure("TIMEOUT", /"handlerTimeoutMs" \(300 ms\)/);
  expect(signals.map(({ reason }) => reason)).toMatchObject([timeout, timeout, undefined]);
  expect(broker.messages(dead)).toMatchObject([{ text: "hangs", attributes: { "x-delivery-attempt": "2" } }]);
});

test("ignores a late ack or checkpoint from a handler that has timed out", async () => {
  const { danube, broker } = await createFixture();
  const orders = await danube.subscribe(billing);
  await broker.publish(topic, "first");
  const attempts: [Message, HandlerContext][] = [];
  const handler = (message: Message, context: HandlerContext) =>
    attempts.push([message, context]) && new Promise(() => {});
  await expect(orders.run(handler, { handlerTimeoutMs: 100, retries: 0 })).rejects.toMatchObject({
    code: "HANDLER_FAILED",
  });
  const [[late, context]] = attempts as [[Message, HandlerContext]];
  late.ack();
  await expect(context.checkpoint("stale")).rejects.toMatchObject({ code: "CANCELED" });
  expect(orders.status()).toMatchObject({ handled: 0, setAside: 1 });
  await expect(orders.run(() => {}, { handlerTimeoutMs: 0 })).rejects.toThrow(TypeError);
});
