import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/clicks";

scenario(
  "delivers every message that producers of one name send to a non-reliable topic at the same time",
  async (sim) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    const clicks = await danube.subscribe({ topic, subscription: "analytics" });
    const payloads = ["home", "cart", "cart", "home"];
    const producers = await Promise.all(payloads.map(() => danube.createProducer({ topic })));
    await Promise.all(producers.map(({ send }, index) => send(payloads[index] as string)));

    const received = new Map<string, string>();
    await clicks.run((message) => void received.set(message.id, message.text()), { forMs: 1_000 });
    expect([...received.values()]).toEqual(payloads);
  },
);
