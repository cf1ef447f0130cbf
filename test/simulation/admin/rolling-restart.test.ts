// Runs the code of "Restart a broker" in docs/recovery.md.

import { expect } from "vitest";
import type { Admin } from "../../../src/entries/admin.ts";
import { codeWith } from "../../support/doc-blocks.ts";
import { failure, ownerOf, setUp } from "../fixture.ts";
import { compileBundle } from "../harness/compile-bundle.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

interface Recipe {
  abandoned: string[];
  drain(id: string): Promise<void>;
  rollingRestart(restart: (url: string) => Promise<void>): Promise<void>;
}

const code = codeWith("docs/recovery.md", "function rollingRestart").replace(/^import .*/m, "");
const evaluate = await compileBundle(
  "recipe",
  {
    stdin: { contents: `${code}\nexport { abandoned, drain, rollingRestart };`, loader: "ts" },
    globalName: "recipe",
    footer: { js: "return recipe;" },
  },
  ["admin", "sleep", "Date"],
);

const orders = "/default/orders";
const deadLetters = "/default/orders-dlq";
const payments = "/default/payments";
const topics = [orders, deadLetters, payments];
/** A new leader notices its role within 10 s, and ranks the brokers at the next load report. */
const unrankedMs = 10_000 + 30_000;

/** Puts all topics on broker 0. The leader assigns no topic for which `leader.drops` returns `true`. */
async function start(sim: Simulation) {
  const { cluster, admin } = await setUp(sim, {
    generation: "0.15",
    brokers: 3,
    faults: ["unload-skips-similar-names"],
  });
  for (const topic of topics) {
    await cluster.createTopic(topic);
    await cluster.moveTopic(topic, 0);
  }
  const leader = { drops: (_topic: string) => false };

  /** Unloads a topic while no other broker accepts it. */
  async function drop(topic: string): Promise<void> {
    const owner = String(ownerOf(cluster, topic));
    const others = (await admin.brokers.list()).filter(({ id, status }) => id !== owner && status === "active");
    for (const { id } of others) {
      await admin.brokers.unload(id);
    }
    await cluster.unloadTopic(topic);
    await Promise.all(others.map(({ id }) => admin.brokers.activate(id)));
  }

  const unreliableAdmin: Admin = {
    ...admin,
    topics: { ...admin.topics, unload: (topic) => (leader.drops(topic) ? drop(topic) : admin.topics.unload(topic)) },
    brokers: {
      ...admin.brokers,
      async unload(broker) {
        for (const { topic } of await admin.topics.list({ broker })) {
          if (leader.drops(topic)) {
            await drop(topic);
          }
        }
        return admin.brokers.unload(broker);
      },
    },
  };
  const recipe = evaluate(unreliableAdmin, (ms: number) => sim.sleep(ms), { now: () => sim.now() }) as Recipe;
  const ownerless = () => cluster.topics().flatMap(({ topic, owner }) => (owner === undefined ? [topic] : []));
  return { cluster, admin, leader, recipe, ownerless };
}

scenario("a rolling restart keeps every topic, although each restart causes an election", async (sim) => {
  const { cluster, admin, leader, recipe, ownerless } = await start(sim);
  const restarted: string[] = [];
  await recipe.rollingRestart(async (url) => {
    const index = cluster.urls.indexOf(url);
    expect(cluster.topics().filter(({ owner }) => owner === index)).toEqual([]);
    await cluster.restart(index);
    restarted.push(url);
    const rankedAt = sim.now() + unrankedMs;
    leader.drops = () => sim.now() < rankedAt;
  });
  expect(restarted).toEqual(cluster.urls);
  expect(ownerless()).toEqual([]);
  expect((await admin.brokers.list()).map(({ status }) => status)).toEqual(["active", "active", "active"]);
});

scenario("drain stops after one topic if the leader assigns none", async (sim) => {
  const { leader, recipe, ownerless } = await start(sim);
  leader.drops = () => true;
  await expect(recipe.drain("0")).rejects.toThrow(`do not stop broker 0: no broker owns ${orders}`);
  expect(ownerless()).toEqual([orders]);
});

scenario.each(topics)(
  "a rolling restart stops no broker and never succeeds once %s has no owner",
  async (sim, lost) => {
    const { cluster, leader, recipe, ownerless } = await start(sim);
    leader.drops = (topic) => topic === lost;
    const restart = () => Promise.reject(new Error("restarted a broker"));
    await expect(recipe.rollingRestart(restart)).rejects.toThrow(`no broker owns ${lost}`);
    expect(ownerless()).toEqual([lost]);

    const before = cluster.topics();
    await expect(recipe.rollingRestart(restart)).rejects.toThrow(`no broker owns ${lost}`);
    expect(cluster.topics()).toEqual(before);

    recipe.abandoned.push(lost);
    await expect(recipe.rollingRestart(restart)).rejects.toThrow("restarted a broker");
  },
);

scenario("no topic is unloaded while the other brokers are drained", async (sim) => {
  const { cluster, admin, recipe } = await start(sim);
  await admin.brokers.unload("1");
  await admin.brokers.unload("2");
  const refusal = failure("UNAVAILABLE", /^cannot unload \/default\/orders: no other broker is active/);
  await expect(admin.topics.unload(orders)).rejects.toMatchObject(refusal);
  await expect(recipe.drain("0")).rejects.toMatchObject(refusal);
  await sim.sleep(1_000);
  expect(topics.map((topic) => ownerOf(cluster, topic))).toEqual([0, 0, 0]);
});
