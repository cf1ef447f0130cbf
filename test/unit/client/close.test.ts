import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

const broker = await startBroker({ generation: "0.19" });
afterAll(broker.close);

test("a handler can still send requests and publish while the client closes", async () => {
  await using service = connect(broker.urls);
  const prices = await service.subscribe({
    topic: "/default/prices",
    subscription: "s",
    create: { dispatch: "reliable" },
  });
  void prices.run((message) => message.reply("42"));

  const danube = connect(broker.urls);
  const { request } = await danube.createRequester({ topic: "/default/prices" });
  const orders = await danube.subscribe({
    topic: "/default/orders",
    subscription: "s",
    create: { dispatch: "reliable" },
  });
  await broker.createTopic("/default/invoices");
  const handling = Promise.withResolvers<void>();
  void orders.run(async () => {
    handling.resolve();
    await sleep(100);
    const { send } = await danube.createProducer({ topic: "/default/invoices" });
    await send((await request("order")).text());
  });
  await broker.publish("/default/orders", "order");
  await handling.promise;

  const closed = danube.close();
  expect(danube.status().state).toBe("closing");
  await closed;
  expect(broker.messages("/default/invoices").map(({ text }) => text)).toEqual(["42"]);
  expect(danube.status()).toMatchObject({ state: "closed", subscriptions: [], producers: [], connections: [] });
});

test("close() with invalid options leaves the client usable", async () => {
  await using danube = connect(broker.urls);
  await expect(danube.close({ timeoutMs: -1 })).rejects.toThrow(TypeError);
  expect(danube.status().state).toBe("open");
  await danube.subscribe({ topic: "/default/usable", subscription: "s", create: { dispatch: "reliable" } });
});
