import { expect } from "vitest";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

// No client can recover from this on Danube 0.15 and earlier. Only a stream unblocks the topic, a stream requires the
// consumer ID, and the blocked subscription does not respond to the Subscribe call that would return that ID.
scenario.slow(
  "reports SEND_STALLED if the lost response to a witness's first Subscribe call blocks the topic",
  async (sim) => {
    const cluster = await sim.startCluster({ generation: "0.15", faults: "0.15.1" });
    await cluster.createTopic(topic, { dispatch: "reliable" });
    const publisher = sim.spawn();
    const { send } = await publisher.connect().createProducer({ topic, dispatch: "reliable" });
    await publisher.connectAdmin().subscriptions.setFailurePolicy(topic, "billing", {});
    const app = sim.spawn({ rttMs: 100 });
    const subscribing = app.connect().subscribe({ topic, subscription: "billing", admin: app.connectAdmin() });
    subscribing.then((orders) => orders.run(() => {})).catch(() => {});

    await sim.until(() => cluster.calls("Subscribe") === 1);
    const reconnect = app.link.hang();
    for (let i = 0; i < 50; i++) {
      send("order").catch(() => {});
    }
    await sim.sleep(1_000);
    app.link.reset();
    await sim.sleep(100);
    reconnect();

    await sim.until(() => publisher.warnings("SEND_STALLED").length > 0, 30_000);
    await sim.sleep(300_000);
    const bug = "unread-stream-blocks-topic";
    expect(cluster.stalls()).toContainEqual({ bug, topic, subscription: expect.stringMatching(/^billing-witness-/) });
    expect(cluster.stalls()).toContainEqual({ bug, topic, subscription: undefined });
  },
);
