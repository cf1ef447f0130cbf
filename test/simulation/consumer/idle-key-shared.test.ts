import { expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/prices";

scenario.each(["0.23", "0.15"])(
  "a key-shared consumer of a non-reliable topic loses nothing after a pause, on Danube %s",
  async (sim, generation) => {
    const cluster = await sim.startCluster({ generation });
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    const { send } = await sim.spawn().connect().createProducer({ topic });
    const danube = sim.spawn({ rttMs: 150 }).connect();
    const prices = await danube.subscribe({ topic, subscription: "ticker", type: "key-shared" });
    const received: string[] = [];
    void prices.run(({ text }) => void received.push(text()));

    const texts = numberedTexts(30);
    for (const [i, text] of texts.entries()) {
      await send(text, { key: "tea" });
      // The first two messages reveal the dispatch. On a reliable topic, a consumer resubscribes after 4 idle seconds.
      await sim.sleep(i === 0 ? 0 : 4_000 + 50 * i);
    }
    expect(received).toEqual(texts);
  },
);
