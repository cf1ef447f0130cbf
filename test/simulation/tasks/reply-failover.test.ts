import { expect } from "vitest";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// After a failover, a requester replaces its reply subscription. Only the replacement calls TopicPartitions.

const topic = "/default/prices";

/** Starts a requester whose reply topic is on broker 1, and is old enough to have a stored cursor. */
async function start(sim: Simulation) {
  const fixture = await setUp(sim, { brokers: 3, failoverMs: 5_000, faults: "0.23" });
  for (const [owner, name] of [topic, "/default/_replies"].entries()) {
    await fixture.cluster.createTopic(name);
    await fixture.cluster.moveTopic(name, owner);
  }
  const service = await sim.spawn().connect().subscribe({ topic, subscription: "service" });
  void service.run(({ text, reply }) => reply(text()));
  const { request } = await fixture.danube.createRequester({ topic });
  await sim.sleep(10_000);
  await request("before");
  return { ...fixture, request };
}

scenario("replies are not skipped after a failover has left the cursor past the end of the log", async (sim) => {
  const { cluster, request } = await start(sim);
  for (let i = 0; i < 40; i++) {
    await request("before");
    await sim.sleep(200);
  }
  await cluster.kill(1);
  await sim.sleep(20_000);
  expect((await request("after", { timeoutMs: 5_000 })).text()).toBe("after");
});

scenario.slow("a requester recovers from an outage that outlasts createTimeoutMs", async (sim) => {
  const { cluster, danube, request } = await start(sim);
  const endFault = cluster.fault({ rpc: "TopicPartitions", code: 14, message: "unavailable", times: 1_000 });
  await cluster.kill(1);
  await sim.sleep(200_000);
  expect(danube.health()).toMatchObject({ ready: false, live: true });
  await expect(request("during", { timeoutMs: 1_000 })).rejects.toThrow("the request was not sent");

  const waiting = request("waiting");
  await sim.sleep(5_000);
  endFault();
  expect((await waiting).text()).toBe("waiting");
  expect(danube.health().ready).toBe(true);
  expect(cluster.messages(topic)).toHaveLength(2);
});

scenario("a requester recovers once the broker stops rejecting its new subscription", async (sim) => {
  const { cluster, request } = await start(sim);
  const endFault = cluster.fault({ rpc: "TopicPartitions", ...denied });
  await cluster.kill(1);
  await sim.sleep(20_000);
  await expect(request("during")).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  endFault();
  expect((await request("after")).text()).toBe("after");
});
