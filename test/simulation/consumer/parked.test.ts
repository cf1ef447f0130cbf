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

scenario("parked messages that a replica has handled do not count", async (sim) => {
  const { cluster, danube } = await setUp(sim);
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
});
