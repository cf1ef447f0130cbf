import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

// A message that is sent while the temporary consumer is connected would be dispatched to it.
scenario.each([
  { connectedMs: 800, waitMs: 550 },
  { connectedMs: 5_000, waitMs: 1_000 },
])(
  "a setup waits up to a second for the consumer of another setup to leave: %j",
  async (sim, { connectedMs, waitMs }) => {
    const { cluster, danube, admin } = await setUp(sim, { generation: "0.15" });
    await cluster.createTopic(topic);
    await danube.createProducer({ topic, admin, subscriptions: [{ name: "audit" }] });
    // The topic stops counting as new between the two setups, so no other wait applies to the second one.
    await sim.sleep(9_800);
    const options = { topic, admin, subscriptions: [{ name: "billing" }] };
    cluster.fault({ rpc: "Subscribe", delayMs: 20 });
    const first = danube.createProducer(options);
    await sim.until(() => cluster.calls("Subscribe") === 2);
    cluster.fault({ rpc: "ReceiveMessages", delayMs: connectedMs });
    await sim.sleep(300);

    const startedAt = sim.now();
    await danube.createProducer(options);
    expect(sim.now() - startedAt).toBeCloseTo(waitMs, -2);
    await first;
    expect(cluster.calls("Subscribe")).toBe(2);
  },
);
