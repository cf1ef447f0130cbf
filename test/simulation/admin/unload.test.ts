import { expect } from "vitest";
import { failure, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario("brokers.unload() moves every topic, whatever its name or dispatch mode", async (sim) => {
  const { cluster, admin } = await setUp(sim, { brokers: 3 });
  const placement = { [topic]: 1, [`${topic}-dlq`]: 0, "/default/prices": 1 };
  for (const [name, broker] of Object.entries(placement)) {
    await cluster.createTopic(name, { dispatch: name.startsWith(topic) ? "reliable" : "non-reliable" });
    await cluster.moveTopic(name, broker);
  }
  await expect(admin.brokers.unload("1", { namespaces: ["batch"] } as object)).rejects.toThrow('"namespaces"');
  expect(await admin.brokers.unload("1")).toEqual({ topics: 2, failed: [], warnings: [] });
  expect(Object.keys(placement).map((name) => ownerOf(cluster, name))).not.toContain(1);
});

scenario("brokers.unload() fails for good without another active broker", async (sim) => {
  const { admin } = await setUp(sim, { brokers: 2 });
  await admin.brokers.unload("0");
  await expect(admin.brokers.unload("1")).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: false });
});

scenario("with local storage, a reliable topic causes one warning, and cannot move", async (sim) => {
  const { cluster, admin } = await setUp(sim, { brokers: 3, storage: "local" });
  const warnings: string[] = [];
  const onWarning = (message: string) => warnings.push(message);
  await admin.topics.create("/default/prices", { dispatch: "non-reliable", onWarning });
  await admin.topics.create(topic, { dispatch: "reliable", partitions: 3, onWarning });
  expect(warnings).toEqual([expect.stringMatching(/^\/default\/orders: .* stored only on its broker/)]);

  const owner = String(ownerOf(cluster, `${topic}-part-0`));
  const refusal = { ...failure("UNSUPPORTED", /^(?!.*--force).*Configure shared storage/), retryable: false };
  await expect(admin.topics.unload(topic)).rejects.toMatchObject(refusal);
  await expect(admin.brokers.unload(owner)).rejects.toMatchObject(refusal);
  const dryRun = await admin.brokers.unload(owner, { dryRun: true });
  expect(dryRun.warnings).toContainEqual(expect.stringContaining(`${topic}-part-0: stored messages stay`));
  await admin.topics.unload("/default/prices");
});
