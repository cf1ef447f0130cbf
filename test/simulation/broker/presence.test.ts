import { expect } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import type { BrokerGeneration } from "../../../src/entries/testing.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// When each emulated broker version considers a consumer connected.

const topic = "/default/orders";

async function start(
  sim: Simulation,
  generation: BrokerGeneration,
  dispatch: "reliable" | "non-reliable" = "reliable",
) {
  const broker = await sim.startCluster({ generation });
  await broker.createTopic(topic, { dispatch });
  const openConnection = () => connectGrpc(sim, broker.urls[0]);
  return {
    broker,
    openConnection,
    subscribe: (type: Type = Type.Exclusive, name = "c") => subscriber({ topic, type, name, over: openConnection() }),
  };
}

const types = [
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
] as const;

scenario.each(types)(
  "%s: Danube 0.17 or later redelivers unacknowledged messages on each new stream",
  async (sim, _, type) => {
    for (const [generation, texts] of [
      ["0.15", []],
      ["0.17", ["0", "1"]],
    ] as const) {
      const fixture = await start(sim, generation);
      const consumer = await fixture.subscribe(type);
      const first = consumer.receive();
      await fixture.broker.publish(topic, "0");
      await fixture.broker.publish(topic, "1");
      await first.count(2);
      const second = consumer.receive(fixture.openConnection());
      expect(await first.ended).toBe("end");
      await second.accepted;
      await sim.sleep(200);
      expect(second.texts()).toEqual(texts);
    }
  },
);

scenario.each([
  ["0.15", ["early", "late"], "CLOSE"],
  ["0.17", ["late"], "OK"],
] as const)(
  "emulates how Danube %s treats a consumer that has no open stream",
  async (sim, generation, expected, health) => {
    const fixture = await start(sim, generation, "non-reliable");
    const consumer = await fixture.subscribe();
    await fixture.broker.publish(topic, "early");
    const stream = consumer.receive();
    await stream.accepted;
    await fixture.broker.publish(topic, "late");
    await stream.count(expected.length);
    expect(stream.texts()).toEqual(expected);
    stream.leave();
    await stream.ended;
    await sim.eventually(async () => expect(await consumer.health()).toBe(health), 20_000);
    await sim.sleep(100);
    expect(await consumer.health()).toBe(health);
  },
);
