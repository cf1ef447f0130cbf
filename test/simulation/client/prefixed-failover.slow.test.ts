import { expect } from "vitest";
import { crossProduct, sampleOf } from "../../support/tables.ts";
import { failoverMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import { outages, owner, placement, routes, servedBy, startCluster, testFailover, topic } from "./prefixed-failover.ts";

const cells = crossProduct({ outage: Object.keys(outages), route: Object.keys(routes) });
for (const { outage, route } of sampleOf(cells, ["outage"], ["route"])) {
  testFailover(outage, route);
}

for (const proxy of [false, true]) {
  const route = proxy ? "behind a proxy" : "directly";

  scenario(`a dead-letter topic with a similar name keeps one owner when it is reached ${route}`, async (sim) => {
    const cluster = await startCluster(sim, { ...placement, "/default/jobs": 0 }, { proxy });
    const letters: string[] = [];
    const reader = await sim.spawn().connect().subscribe({ topic, subscription: "reader" });
    void reader.run(({ text }) => void letters.push(text()));
    const danube = sim.spawn().connect();
    const jobs = await danube.subscribe({ topic: "/default/jobs", subscription: "worker", deadLetter: topic });
    void jobs.run(() => Promise.reject(new Error("failed")), { retries: 0 });
    const { send } = await danube.createProducer({ topic: "/default/jobs" });

    await cluster.kill(owner);
    await send("job");
    await sim.sleep(failoverMs - 1_000);
    expect(servedBy(cluster, topic)).toEqual([]);
    await sim.sleep(30_000);
    expect(servedBy(cluster, topic)).toHaveLength(1);
    expect(cluster.messages(topic).map(({ text }) => text)).toEqual(["job"]);
  });

  scenario(`a topic with a similar name keeps its owner in a restart of all brokers, ${route}`, async (sim) => {
    const cluster = await startCluster(sim, placement, { proxy });
    const { send } = await sim.spawn().connect().createProducer({ topic });
    await Promise.all([0, 1, 2].map((broker) => cluster.kill(broker)));
    const sent = send("during");
    for (const broker of [0, 1, 2]) {
      await sim.sleep(9_000);
      await cluster.restart(broker);
    }
    await sent;
    expect(servedBy(cluster, topic)).toEqual([owner]);
  });

  for (const partitions of [12, 48]) {
    scenario(`a new topic gets ${partitions} partitions ${route} after a broker is gone for good`, async (sim) => {
      const cluster = await startCluster(sim, {}, { proxy });
      await cluster.kill(owner);
      await sim.sleep(2 * failoverMs);
      const app = sim.spawn();
      await app.connect().createProducer({ topic, partitions });
      expect(cluster.topics().map(({ servedBy }) => servedBy.length)).toEqual(Array(partitions).fill(1));
      expect(app.warnings("AMBIGUOUS_OWNER")).toEqual([]);
    });
  }
}
