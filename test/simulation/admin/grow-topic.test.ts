import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario.each([
  ["0.15", [{ name: "billing" }], [expect.stringMatching(/SUBSCRIPTION_MISSING: .* billing .* \/default\/orders /)]],
  ["0.15", [], []],
  ["0.19", [{ name: "billing" }], []],
])(
  "topics.create warns only of subscriptions that it cannot extend (%s, %j)",
  async (sim, generation, subscriptions, output) => {
    const { app, danube, admin } = await setUp(sim, { generation });
    await danube.createProducer({ topic, dispatch: "reliable", partitions: 2, subscriptions });
    expect(await admin.topics.create(topic, { dispatch: "reliable", partitions: 4 })).toBe(true);
    expect(app.output).toEqual(output);
  },
);
