import { createPrivateKey } from "node:crypto";
import { inspect } from "node:util";
import { cacheIn, connect, json, lazyProducer } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { openTelemetry } from "@danube-messaging/client/otel";
import { openReader, startBroker } from "@danube-messaging/client/testing";
import * as api from "@opentelemetry/api";
import { expect, onTestFinished, test } from "vitest";
import { pem } from "../../support/pem.ts";

// Applications log the objects that the package returns, and each runtime prints other parts of them.

const secret = "canary-secret-0123456789";
const topic = "/default/orders";
const key = createPrivateKey(pem("client.key")).export({
  type: "pkcs8",
  format: "pem",
  cipher: "aes-256-cbc",
  passphrase: secret,
});

type Inspect = (value: unknown, options: object) => string;
const { Deno, Bun } = globalThis as { Deno?: { inspect: Inspect }; Bun?: { inspect: Inspect } };

/** Returns the names of the objects whose deep inspection shows a secret. */
function leaksOf(objects: Record<string, unknown>): string[] {
  const options = { depth: 30, showHidden: true, getters: true, showProxy: true };
  const print = (value: unknown) => `${inspect(value, options)} ${(Deno ?? Bun)?.inspect(value, options)}`;
  return Object.keys(objects).filter((name) => /canary-secret|PRIVATE KEY/.test(print(objects[name])));
}

test("the inspection finds a hidden secret", () => {
  const hidden = Object.defineProperty({}, Symbol("options"), { value: new Map([[1, { secret }]]) });
  expect(leaksOf({ hidden })).toEqual(["hidden"]);
});

test.each([
  ["token", { token: secret }],
  ["proxy", { proxy: `http://shop:${secret}@proxy.invalid` }],
  ["tls", { tls: { cert: pem("client.pem"), key, passphrase: secret } }],
])("a client hides its %s", async (_, options) => {
  const brokers = "https://broker.invalid";
  await using danube = connect({ brokers, ...options });
  const telemetry = openTelemetry(api);
  await using traced = connect({ brokers, ...options, telemetry });
  await using admin = connectAdmin({ url: brokers, ...options });
  const lazy = lazyProducer({ ...danube }, { topic });
  expect(leaksOf({ danube, traced, telemetry, admin, lazy, status: danube.status() })).toEqual([]);
});

test.each([false, true])("no object of a working client shows a secret (telemetry: %s)", async (isTraced) => {
  const serverTls = { cert: pem("server.pem"), key: pem("server.key") };
  await using broker = await startBroker({ tokens: [secret], tls: serverTls });
  const credentials = { token: secret, tls: { ca: pem("ca.pem"), cert: pem("client.pem"), key, passphrase: secret } };
  const events: unknown[] = [];
  const cache = cacheIn({ get: () => undefined, put() {} });
  const telemetry = isTraced ? openTelemetry(api) : undefined;
  await using admin = connectAdmin({ url: broker.adminUrl, ...credentials });
  await using danube = connect({
    brokers: broker.urls,
    ...credentials,
    cache,
    telemetry,
    onEvent: (event) => events.push(event),
  });
  const schema = json<string>("orders-value");
  const producer = await danube.createProducer({ topic, schema, admin, subscriptions: [{ name: "billing" }] });
  const subscription = await danube.subscribe({ topic, subscription: "billing", schema, admin });
  const lazy = lazyProducer(danube, { topic, schema });
  const requester = await danube.createRequester({ topic, schema });

  const leaks: string[] = [];
  const [reply] = await Promise.all([
    requester.request("price"),
    subscription.run(
      async (message, context) => {
        leaks.push(...leaksOf({ message, context }));
        await message.reply("12");
      },
      { limit: 1 },
    ),
  ]);
  const sending = producer.send("order");
  leaks.push(...leaksOf({ sending }), ...leaksOf({ id: await sending, lazyId: await lazy.send("order") }));
  for (const loop of [subscription.messages(), subscription.batches()]) {
    leaks.push(...leaksOf({ loop, result: await loop.next() }));
    await loop.return?.();
  }
  const error = await danube.createProducer({ topic, partitions: 2 }).catch((reason) => reason);
  const reader = await openReader({ brokers: broker.urls, ...credentials }, topic);
  onTestFinished(() => reader.close());
  expect([
    ...leaks,
    ...leaksOf({ broker, admin, danube, cache, telemetry, schema, producer, lazy, subscription, requester, reader }),
    ...leaksOf({ writable: producer.writable(), readable: subscription.readable(), reply, error, events }),
    ...leaksOf({ status: danube.status(), health: danube.health(), explanation: await subscription.explain() }),
  ]).toEqual([]);
});
