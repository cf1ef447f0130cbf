import { constants } from "node:http2";
import type { Interceptor } from "@connectrpc/connect";
import { connect, type DanubeEvent } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { describe, expect, inject, onTestFinished, test } from "vitest";
import { type FakeResponse, served, startRawServer } from "./raw-servers.ts";

const { runtime } = inject("run");
const topic = "/default/orders";
const passThrough: Interceptor = (next) => next;

describe.each([
  ["without interceptors", []],
  ["with an interceptor", [passThrough]],
])("fetch to a plaintext broker, %s", (_, interceptors) => {
  async function setUp() {
    const broker = await startBroker();
    const events: DanubeEvent[] = [];
    const danube = connect({
      brokers: broker.urls,
      transport: "fetch",
      interceptors,
      onEvent: (event) => void events.push(event),
    });
    onTestFinished(async () => {
      await danube.close({ timeoutMs: 0 });
      await broker.close();
    });
    return { broker, danube, events };
  }

  if (runtime === "deno") {
    test("creates a topic, publishes and consumes without a warning", async () => {
      const { broker, danube, events } = await setUp();
      const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
      const subscription = await danube.subscribe({ topic, subscription: "billing" });
      await send("first");
      for await (const { text } of subscription) {
        expect(text()).toBe("first");
        break;
      }
      expect(broker.messages(topic)).toHaveLength(1);
      expect(events.filter(({ type }) => type === "warning" || type === "disconnected")).toEqual([]);
    });

    test('repeats a send whose stream was refused, even with resend "never"', async () => {
      const refusals: FakeResponse[] = [{ by: (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM) }];
      const { port, close } = await startRawServer(
        (call) => (call.rpc === "SendMessage" && refusals.pop()) || served(call),
      );
      onTestFinished(close);
      await using danube = connect({ brokers: `http://127.0.0.1:${port}`, transport: "fetch", interceptors });
      const { send } = await danube.createProducer({ topic, resend: "never" });
      await send("x");
      expect(refusals).toEqual([]);
    });
  } else {
    test("fails with an error that mentions Envoy", async () => {
      const { danube } = await setUp();
      await expect(danube.createProducer({ topic, createTimeoutMs: 2_000 })).rejects.toThrow("requires an Envoy proxy");
    });
  }
});
