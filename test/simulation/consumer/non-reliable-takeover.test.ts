import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/prices";
const ticker = { topic, subscription: "ticker", type: "exclusive" } as const;

scenario.slow.each([0, 2_000, 15_000])(
  "replicas that start %i ms apart lose no message of a non-reliable topic, and the newest one wins",
  async (sim, gapMs) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    const { send } = await danube.createProducer({ topic });
    const receivers: number[] = [];
    let sent = 0;
    const publishFor = async (ms: number) => {
      for (const end = sim.now() + ms; sim.now() < end; await sim.sleep(20)) {
        await send(String(sent++));
      }
    };

    for (const replica of [0, 1, 2]) {
      const { run } = await sim.spawn({ rttMs: 10 }).connect().subscribe(ticker);
      void run(() => void receivers.push(replica));
      await publishFor(gapMs);
    }
    await publishFor(20_000);

    expect(receivers).toHaveLength(sent);
    expect(new Set(receivers.slice(-500))).toEqual(new Set([2]));
  },
);
