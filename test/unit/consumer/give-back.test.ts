import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { texts } from "../support/world.ts";
import { eventually } from "../testing/consumers/world.ts";

// On an idle topic, real brokers stop delivering once the newest message is acknowledged before an older one.

const topic = "/default/deploy";

/** Stops a shared consumer while it handles message 0 and has `count` more queued. */
async function stopped(count: number, others: number) {
  const broker = await startBroker({ faults: ["redelivery-waits-for-publish"] });
  await broker.createTopic(topic);
  const danube = connect({ brokers: broker.urls, onEvent() {} });
  const subscribe = () => danube.subscribe({ topic, subscription: "workers" });
  const leaving = await subscribe();
  const work = Promise.withResolvers<void>();
  const running = leaving.run(() => work.promise);
  const waiting = Array.from({ length: count }, (_, i) => String(i + 1));
  for (const text of ["0", ...waiting]) {
    await broker.publish(topic, text);
  }
  await eventually(() => leaving.status().received, count + 1);
  const got: string[] = [];
  for (let i = 0; i < others; i++) {
    void (await subscribe()).run(({ text }) => got.push(text()));
  }
  leaving.stop();
  return {
    leaving,
    waiting,
    othersGetAll: () => eventually(() => got.toSorted(), waiting, 20_000),
    async finishAfter(ms: number) {
      await sleep(ms);
      work.resolve();
      await running;
    },
    async [Symbol.asyncDispose]() {
      work.resolve();
      await danube.close();
      await broker.close();
    },
  };
}

test.concurrent.each([
  [1, 1],
  [4, 1],
  [4, 2],
  [4, 4],
  [8, 3],
])("releases %d queued messages to %d other consumers while a handler runs", async (count, others) => {
  await using world = await stopped(count, others);
  await world.othersGetAll();
});

test.concurrent.each([500, 2_000, 4_000, 9_000])("requeues messages when closed %d ms after stop()", async (ms) => {
  await using world = await stopped(9, 1);
  await world.finishAfter(ms);
  await world.leaving.close();
  await world.othersGetAll();
});

test.concurrent.each([500, 1_800, 3_000])("preserves order when resuming %d ms after stop()", async (ms) => {
  await using world = await stopped(5, 0);
  await world.finishAfter(ms);
  expect(await texts(world.leaving, 5)).toEqual(world.waiting);
});
