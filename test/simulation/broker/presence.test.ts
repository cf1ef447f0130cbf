import { expect } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// When the broker considers a consumer connected.

const topic = "/default/orders";

async function start(sim: Simulation, dispatch: "reliable" | "non-reliable" = "reliable") {
  const broker = await sim.startCluster();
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

scenario.each(types)("%s: redelivers unacknowledged messages on each new stream", async (sim, _, type) => {
  const fixture = await start(sim);
  const consumer = await fixture.subscribe(type);
  const first = consumer.receive();
  await fixture.broker.publish(topic, "0");
  await fixture.broker.publish(topic, "1");
  await first.count(2);
  const second = consumer.receive(fixture.openConnection());
  expect(await first.ended).toBe("end");
  await second.accepted;
  await sim.sleep(200);
  expect(second.texts()).toEqual(["0", "1"]);
});

scenario("a consumer without an open stream receives no non-reliable message, but is healthy", async (sim) => {
  const fixture = await start(sim, "non-reliable");
  const consumer = await fixture.subscribe();
  await fixture.broker.publish(topic, "early");
  const stream = consumer.receive();
  await stream.accepted;
  await fixture.broker.publish(topic, "late");
  await stream.count(1);
  expect(stream.texts()).toEqual(["late"]);
  stream.leave();
  await stream.ended;
  await sim.sleep(100);
  expect(await consumer.health()).toBe("OK");
});
