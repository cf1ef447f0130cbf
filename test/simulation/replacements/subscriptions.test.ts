import { expect } from "vitest";
import { denied, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const replyTopic = "/default/_replies";
const worker = { topic, subscription: "worker", create: { dispatch: "reliable" } } as const;

scenario.each([
  ["continues its predecessor's subscription", false, 1],
  ["gets a new subscription after a failover", true, 2],
])("a client's next requester %s", async (sim, _, failsOver, subscriptions) => {
  const { cluster, app, danube } = await setUp(sim, { brokers: 3, faults: "0.23" });
  // With the permission, a requester deletes its subscription.
  cluster.fault({ rpc: "Unsubscribe", ...denied });
  void (await sim.spawn().connect().subscribe(worker)).run(({ reply }) => reply("pong"));
  const first = await danube.createRequester({ topic });
  // Long enough for the broker to store the cursor.
  for (let i = 0; i < 30; i++) {
    await Promise.all([first.request("ping"), sim.sleep(500)]);
  }
  await first.close();
  if (failsOver) {
    await cluster.kill(ownerOf(cluster, replyTopic));
  }
  await sim.sleep(4_000);
  const { request } = await danube.createRequester({ topic });
  expect((await request("ping")).text()).toBe("pong");
  const names = app.events.flatMap((event) => (event.type === "attached" ? event.subscription : []));
  expect(new Set(names).size).toBe(subscriptions);
});

scenario("a requester deletes its subscription from each partition", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim);
  await cluster.createTopic(replyTopic, { partitions: 2 });
  await (await danube.createRequester({ topic })).close();
  expect(await admin.subscriptions.list(replyTopic)).toEqual([]);
});

scenario.each([
  ["this", 1],
  ["another", 0],
])(
  "after %s process has deleted a subscription, its successor handles a known ID %i time(s)",
  async (sim, by, count) => {
    const { danube, admin } = await setUp(sim);
    async function sendAndHandle() {
      await using subscription = await danube.subscribe(worker);
      await (await danube.createProducer({ topic })).send("a", { deduplicationId: "1" });
      return (await subscription.run(() => {}, { forMs: 1_000 })).handled;
    }
    await sendAndHandle();
    await sim.sleep(100);
    await (by === "this" ? admin : sim.spawn().connectAdmin()).subscriptions.unsubscribe(topic, "worker");
    expect(await sendAndHandle()).toBe(count);
  },
);
