import { expect } from "vitest";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/payments";
const options = { topic, subscription: "service", create: { dispatch: "reliable" } } as const;
const fail = () => Promise.reject(new Error("the database is down"));

scenario("a reader that fails keeps the dead letter of a request", async (sim) => {
  const { danube } = await setUp(sim);
  const service = await danube.subscribe({ ...options, deadLetter: "/default/failed" });
  void service.run(fail, { retries: 0 });
  const { request } = await danube.createRequester({ topic });
  await expect(request("payment")).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  await sim.until(() => service.status().deadLettered === 1);

  const openLetters = () => danube.subscribe({ topic: "/default/failed", subscription: "dead-letters" });
  const letters = await openLetters();
  await letters.run(fail, { limit: 1 });
  await letters.close();
  expect(await texts(await openLetters(), 1)).toEqual(["payment"]);
});

scenario.each(["0.15", "0.23"])(
  "parked messages that a replica has handled do not count (%s)",
  async (sim, generation) => {
    const { cluster, danube } = await setUp(sim, { generation });
    const first = await danube.subscribe({ ...options, type: "exclusive" });
    const running = first.run(fail, { retries: 0, limit: 5 });
    for (let i = 0; i < 4; i++) {
      await cluster.publish(topic, "payment");
    }
    await sim.until(() => first.status().setAside === 4);

    const second = await sim
      .spawn()
      .connect()
      .subscribe({ ...options, type: "exclusive" });
    expect(await second.run(() => {}, { forMs: 15_000 })).toMatchObject({ handled: 4 });
    await second.close();
    await sim.until(() => first.status().partitions[0]?.state === "attached");
    expect(first.status().partitions[0]?.unacknowledged).toBe(0);
    await cluster.publish(topic, "one more");
    expect(await running).toMatchObject({ reason: "limit" });
  },
);

scenario.each([
  ["stalled", ["resumed-subscription-stops"], [expect.stringContaining("parked messages")]],
  ["working", [], []],
])("a %s subscription with a parked message is not repaired after a move", async (sim, _, faults, reports) => {
  const { app, danube, admin } = await setUp(sim, { generation: "0.15", brokers: 2, faults });
  const { run } = await danube.subscribe({ ...options, admin });
  void run(({ text }) => text() === "bad" && fail(), { retries: 0 });
  const { send } = await danube.createProducer({ topic, order: "none" });
  await send("good");
  await sim.sleep(1_000);
  await admin.topics.unload(topic);
  await sim.sleep(3_000);
  await send("bad");
  for (let i = 0; i < 30; i++) {
    await sim.sleep(1_000);
    await Promise.all(Array.from({ length: 4 }, () => send("good")));
  }
  expect(app.warnings("SUBSCRIPTION_SUSPECT").map(({ message }) => message)).toEqual(reports);
  expect(app.events.map(({ type }) => type)).not.toContain("subscription-repaired");
});
