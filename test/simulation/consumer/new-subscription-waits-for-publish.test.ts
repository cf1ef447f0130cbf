import { expect } from "vitest";
import { allBugsOf, connectGrpc, setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/reports";

scenario.slow.each([
  ["0.15", false],
  ["0.15", true],
  ["0.17", false],
])(
  "new-subscription-waits-for-publish: subscribe() resolves while the queue is full (Danube %s, admin: %s)",
  async (sim, generation, hasAdmin) => {
    const { cluster, app, danube, admin } = await setUp(sim, { generation, faults: allBugsOf(generation) });
    await cluster.createTopic(topic, { dispatch: "reliable" });
    await cluster.publish(topic, "earlier");
    const options = { topic, subscription: "audit", type: "exclusive", admin: hasAdmin ? admin : undefined } as const;
    const first = await danube.subscribe(options);
    await sim.sleep(1_000);
    await first.close();
    const { consumers } = connectGrpc(sim, cluster.urls[0]);
    for (let i = 0; i < 32; i++) {
      const request = { subscriptionName: "audit", msgId: { topicName: topic, topicOffset: 99n } };
      consumers.nack(request, { timeoutMs: 100 }).catch(() => {});
      await sim.sleep(200);
    }

    const texts: string[] = [];
    void (await danube.subscribe(options)).run(({ text }) => texts.push(text()));
    await sim.sleep(120_000);
    // On Danube 0.17, a consumer that the broker already knows can still connect.
    expect(danube.health()).toMatchObject({ ready: generation === "0.17", live: true });
    await cluster.publish(topic, "next");
    await sim.eventually(() => expect(texts).toEqual(["next"]), shortWaitMs);
    await sim.eventually(() => expect(danube.health()).toEqual({ ready: true, live: true, reasons: [] }), shortWaitMs);
    expect(cluster.losses.filter(({ subscription }) => subscription === "audit")).toEqual([]);
    expect(app.warnings().filter(({ code }) => code !== "SUBSCRIPTION_SUSPECT")).toEqual([]);
  },
);

scenario.slow(
  "a consumer with admin that resumes while the queue is full receives after the next publish",
  async (sim) => {
    const { cluster, danube, admin } = await setUp(sim, { generation: "0.15", faults: allBugsOf("0.15.1") });
    await cluster.createTopic(topic, { dispatch: "reliable" });
    // Only an existing subscription gets a witness, whose messages must not cause a repair here.
    await (await danube.subscribe({ topic, subscription: "audit", admin })).close();
    const paused = await danube.subscribe({ topic, subscription: "audit", admin });
    await cluster.publish(topic, "older");
    await sim.sleep(500);
    // The other replica blocks the subscription by acknowledging the newest message first.
    const other = await sim.spawn().connect().subscribe({ topic, subscription: "audit" });
    await cluster.publish(topic, "newer");
    await other.run(() => {}, { forMs: 1_000 });
    await other.close();
    paused.stop();
    await paused.run(() => {});
    await sim.sleep(1_000);
    const { consumers } = connectGrpc(sim, cluster.urls[0]);
    for (let i = 0; i < 32; i++) {
      const request = { subscriptionName: "audit", msgId: { topicName: topic, topicOffset: 99n } };
      consumers.nack(request, { timeoutMs: 100 }).catch(() => {});
      await sim.sleep(200);
    }

    const texts: string[] = [];
    void paused.run(({ text }) => texts.push(text()));
    await sim.sleep(20_000);
    await cluster.publish(topic, "next");
    await sim.eventually(() => expect(texts).toEqual(expect.arrayContaining(["older", "next"])), shortWaitMs);
  },
);
