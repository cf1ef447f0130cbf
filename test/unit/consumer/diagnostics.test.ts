import { expect, test, vi } from "vitest";
import type { Subscription } from "../../../src/entries/main.ts";
import { numbered } from "../../contract/consumers/gather.ts";
import { run } from "../support/command.ts";
import { denied, soon, world } from "../support/world.ts";

vi.setConfig({ testTimeout: 30_000 });
const topic = "/default/orders";
const billing = { topic, subscription: "billing", create: { dispatch: "reliable" } } as const;
const well = { ready: true, live: true, reasons: [] };
const told = (orders: Subscription) => expect.poll(async () => (await orders.explain()).reasons.join("\n"), soon);

test("explain() reports why a subscription is not making progress", async () => {
  const { danube, broker } = await world({ brokers: 3 });
  const orders = await danube.subscribe(billing);
  await told(orders).toMatch(/no loop or run/);
  void orders.run(() => new Promise(() => {}));
  await told(orders).toMatch(/is waiting for messages.*"from".*no backlog/s);
  await Promise.all(numbered(25).map((text) => broker.publish(topic, text)));
  await told(orders).toMatch(
    /has been processing message .* 9 other message\(s\) unacknowledged.*window .* is full.*backlog of up to 25/s,
  );
  expect((await orders.explain()).partitions).toMatchObject([{ broker: { backlog: 25, open: 10, consumers: 1 } }]);
  expect(danube.health()).toEqual(well);
  await expect.poll(() => danube.health({ stuckAfterMs: 50 })).toMatchObject({ ready: false, live: false });
  const { stdout } = await run(["subscriptions", "explain", topic, "billing"], "", { DANUBE_URL: broker.adminUrl });
  expect(stdout).toMatch(/backlog of up to 25.*\n {2}broker: /s);
});

test.each([
  ["0.15", /requires Danube 0\.17/],
  ["0.19", /requires the permission ManageTopic/],
] as const)("explain() detects a missing ack() without broker diagnostics (%s)", async (generation, why) => {
  const { danube, broker } = await world({ generation });
  broker.fault({ rpc: "ExplainConsumerStall", ...denied });
  const orders = await danube.subscribe({ ...billing, ack: "manual" });
  void orders.run(() => {});
  await Promise.all(numbered(12).map((text) => broker.publish(topic, text)));
  await told(orders).toMatch(/10 message\(s\) waiting for message\.ack/);
  await told(orders).toMatch(why);
});

test("health() reports a client with a standby consumer as ready", async () => {
  const { danube, client } = await world();
  const orders = await danube.subscribe({ ...billing, type: "exclusive" });
  await client().subscribe({ ...billing, type: "exclusive" });
  await told(orders).toMatch(/on standby/);
  expect(danube.health()).toEqual({ ...well, reasons: [expect.stringContaining("on standby")] });
});

test("a publishing client becomes ready again after an outage without sending a message", async () => {
  const { danube, broker } = await world();
  expect(danube.health()).toMatchObject({ ready: false, live: true });
  const { send } = await danube.createProducer({ topic });
  expect(danube.health()).toEqual(well);
  await broker.kill(0);
  await expect(send("lost", { timeoutMs: 200 })).rejects.toThrow();
  await expect.poll(() => danube.health(), soon).toMatchObject({ ready: false, live: true });
  await broker.restart(0);
  await expect.poll(() => danube.health(), soon).toEqual(well);
  await danube.close();
  expect(danube.health()).toMatchObject({ ready: false, live: false });
});

test("health() reflects the state of a connecting or failed subscription", async () => {
  const { danube, broker } = await world();
  const opening = danube.subscribe(billing);
  expect(danube.health().reasons.join()).toMatch(/has not resolved/);
  const orders = await opening;
  await broker.kill(0);
  await told(orders).toMatch(/reconnecting to the broker/);
  expect(danube.health()).toMatchObject({ ready: false, live: true });
  broker.fault({ rpc: "Subscribe", ...denied });
  await broker.restart(0);
  await expect.poll(() => danube.health(), { timeout: 20_000 }).toMatchObject({ ready: false, live: false });
  await danube.close();
  await told(orders).toMatch(/the subscription failed/);
});
