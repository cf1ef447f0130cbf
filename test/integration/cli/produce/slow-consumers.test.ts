import { expect, test } from "vitest";
import { numberedTexts } from "../../../support/collect.ts";
import { run } from "../../../support/command.ts";
import { createFixture, texts } from "../../../support/fixture.ts";

const topic = "/default/orders";
const lines = numberedTexts(400);

/** Starts a Danube 0.15 with the subscription "billing", whose consumer has stopped. */
async function withStoppedConsumer(metrics = true) {
  const { broker, danube } = await createFixture({ generation: "0.15", faults: ["lag-is-lost"], metrics });
  const subscribe = () => danube.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
  await (await subscribe()).close();
  const connection = ["-b", broker.urls.join(), "--admin", broker.adminUrl];
  return {
    broker,
    danube,
    subscribe,
    connection,
    produce: (...flags: string[]) => run(["produce", topic, ...connection, ...flags], `${lines.join("\n")}\n`),
    stored: () => broker.messages(topic).map(({ text }) => text),
  };
}

test.each([[[]], [["--keep-going"]]])("stops before a loss, and resumes where it says (flags: %j)", async (flags) => {
  const { subscribe, produce, stored } = await withStoppedConsumer();
  const { code, stderr } = await produce(...flags);
  expect(stderr).toMatch(/^danube: line 257: BACKLOG_FULL: subscription billing is about 256 messages behind/);
  expect(stderr).toMatch(/--from-line 257.*once that subscription has caught up/);
  expect([code, stored()]).toEqual([1, lines.slice(0, 256)]);

  expect([(await produce("--from-line", "257")).code, stored().length]).toEqual([1, 256]);

  const received = texts(await subscribe(), lines.length, 60_000);
  expect(await produce("--from-line", "257", "--quiet")).toMatchObject({ code: 0, stderr: "" });
  expect(await received).toEqual(lines);
});

test("does not stop for a running consumer that is newer than the topic's messages", async () => {
  const { broker, danube } = await createFixture({ generation: "0.15", faults: ["lag-is-lost"], metrics: true });
  const { send } = await danube.createProducer({ topic });
  await Promise.all(numberedTexts(200).map((text) => send(text)));
  const received = texts(await danube.subscribe({ topic, subscription: "billing" }), lines.length, 60_000);
  const args = ["produce", topic, "-q", "-b", broker.urls.join(), "--metrics", broker.metricsUrls.join()];
  expect(await run(args, lines.join("\n"))).toMatchObject({ code: 0, stderr: "" });
  expect(await received).toEqual(lines);
});

test("--no-wait-for-consumers publishes every line", async () => {
  const { produce, stored } = await withStoppedConsumer();
  const { code } = await produce("--no-wait-for-consumers");
  expect([code, stored()]).toEqual([0, lines]);
});

test("warns once if the broker serves no metrics, and continues", async () => {
  const { produce, stored } = await withStoppedConsumer(false);
  const { code, stderr } = await produce();
  expect(stderr.match(/cannot see the backlog.*--prom-exporter.*--metrics/g)).toHaveLength(1);
  expect([code, stored()]).toEqual([0, lines]);
});

test("a replay stops before a loss, and keeps the remaining dead letters", async () => {
  const { danube, connection, stored } = await withStoppedConsumer();
  const deadLetter = "/default/dead-orders";
  const attributes = { "x-original-topic": topic, "x-original-subscription": "billing" };
  const orders = await danube.createProducer({ topic });
  const letters = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
  await Promise.all(numberedTexts(250).map((text) => orders.send(text)));
  await Promise.all(numberedTexts(10).map((text) => letters.send(text, { attributes })));

  const { code, stdout, stderr } = await run(["dead-letters", "replay", deadLetter, ...connection]);
  expect(stderr).toMatch(/BACKLOG_FULL: subscription billing .* the remaining dead letters are kept/);
  expect([code, stdout, stored().length]).toEqual([1, `billing of ${topic}: 6\n6 replayed\n`, 256]);
}, 60_000);
