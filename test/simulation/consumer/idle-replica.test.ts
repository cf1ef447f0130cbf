import { expect } from "vitest";
import { allBugsOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "key-shared" } as const;

scenario.slow.each([
  ["0.17", 0],
  ["0.17", 60_000],
  ["0.23", 0],
  ["0.23", 60_000],
] as const)(
  "a key-shared replica whose keys are idle suspects no stall on %s, while another has a job of %i ms",
  async (sim, generation, jobMs) => {
    const { cluster, app, danube } = await setUp(sim, { generation, faults: allBugsOf(generation) });
    await cluster.createTopic(topic);
    const other = sim.spawn();
    const idle = await danube.subscribe({ ...billing, keys: ["early"] });
    const busy = await other.connect().subscribe({ ...billing, keys: ["late"] });
    void idle.run(() => {});
    void busy.run((message) => other.sleep(message.text() === "300" ? jobMs : 0));

    const { send } = await danube.createProducer({ topic });
    for (let i = 0; i < 350; i++) {
      await send(String(i), { key: i < 300 ? "early" : "late" });
      await sim.sleep(10);
    }
    await sim.sleep(90_000);

    expect([idle.status().handled, busy.status().handled]).toEqual([300, 50]);
    expect(app.warnings("SUBSCRIPTION_SUSPECT")).toEqual([]);
  },
);
