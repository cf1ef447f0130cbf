import { expect } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const backlog = Array.from({ length: 20 }, (_, i) => i);

async function expectNoDuplicates(sim: Simulation, generation: BrokerOptions["generation"]): Promise<void> {
  const cluster = await sim.startCluster({ generation });
  await cluster.createTopic(topic, { dispatch: "reliable" });
  const danube = sim.spawn().connect();
  const subscribe = () => danube.subscribe({ topic, subscription: "billing", type: "shared" });
  await (await subscribe()).close();
  await sim.sleep(100);
  for (const i of backlog) {
    await cluster.publish(topic, String(i));
  }
  const handled: number[] = [];
  for (const consumer of await Promise.all([subscribe(), subscribe()])) {
    void consumer.run((message) => handled.push(Number(message.text())));
  }
  await sim.sleep(3_000);
  expect(handled.toSorted((a, b) => a - b)).toEqual(backlog);
}

const title = "two shared consumers that join simultaneously handle each message of the backlog once";

scenario(`${title} on Danube 0.15`, (sim) => expectNoDuplicates(sim, "0.15"));

scenario(`${title} on Danube 0.23`, (sim) => expectNoDuplicates(sim, "0.23"));
