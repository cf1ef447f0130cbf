import { describe, expect, test } from "vitest";
import { scenario } from "./scenario.ts";
import { type Simulation, simulate } from "./simulation.ts";

const topic = "/default/orders";

async function producerOn(sim: Simulation, link = {}) {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic);
  const app = sim.spawn(link);
  const { send } = await app.connect().createProducer({ topic });
  async function timeOfSend(bytes = 1) {
    const startedAt = sim.now();
    await send(new Uint8Array(bytes));
    return sim.now() - startedAt;
  }
  return { cluster, app, send, timeOfSend };
}

describe("links", () => {
  scenario("a send takes one round trip", async (sim) => {
    const { timeOfSend } = await producerOn(sim, { rttMs: 150 });
    expect(await timeOfSend()).toBeCloseTo(150);
  });

  scenario("bandwidth limits the upload", async (sim) => {
    const { timeOfSend } = await producerOn(sim, { upMbit: 1 });
    expect(await timeOfSend(500_000)).toBeCloseTo(4_000, -2);
  });

  scenario("a hung link delivers everything once the outage ends", async (sim) => {
    const { app, cluster, timeOfSend } = await producerOn(sim);
    void sim.sleep(700).then(app.link.hang());
    expect(await timeOfSend()).toBeCloseTo(700, 0);
    expect(cluster.messages(topic)).toHaveLength(1);
  });

  scenario("a reset ends the connection with ECONNRESET", async (sim) => {
    const { app, send } = await producerOn(sim, { rttMs: 100 });
    void sim.sleep(10).then(() => app.link.reset());
    await send("order");
    expect(app.events.find(({ type }) => type === "retrying")).toMatchObject({
      error: { message: expect.stringContaining("ECONNRESET") },
    });
  });

  scenario("a dropped connection is silent, and new connections work", async (sim) => {
    const { app, cluster, timeOfSend } = await producerOn(sim);
    app.link.drop();
    expect(await timeOfSend()).toBeGreaterThan(1_000);
    expect(cluster.messages(topic)).toHaveLength(1);
  });
});

describe("processes", () => {
  scenario("each process has its own module state", async (sim) => {
    expect(sim.spawn().modules.DanubeError).not.toBe(sim.spawn().modules.DanubeError);
  });

  scenario("a paused process runs its overdue timers when it resumes", async (sim) => {
    const app = sim.spawn();
    const wokeAt = app.sleep(100).then(() => sim.now());
    app.pause();
    await sim.sleep(5_000);
    app.resume();
    expect(await wokeAt).toBe(5_000);
  });

  scenario("a killed process runs no timers, and the broker sees its connections close", async (sim) => {
    const { cluster, send } = await producerOn(sim);
    const [killed, next] = [sim.spawn(), sim.spawn()];
    const handled: string[] = [];
    const orders = await killed.connect().subscribe({ topic, subscription: "billing" });
    void orders.run(() => killed.sleep(1_000).then(() => handled.push("killed")));
    await send("order");
    await sim.sleep(500);
    killed.kill();
    void (await next.connect().subscribe({ topic, subscription: "billing" })).run(() => handled.push("next"));
    await cluster.acknowledged(topic, "billing", 2_000);
    await sim.sleep(2_000);
    expect(handled).toEqual(["next"]);
  });
});

test("an exception in a timer fails the simulation", async () => {
  const failing = simulate(async (sim) => {
    const { app, send } = await producerOn(sim);
    app.link.up.transmit = () => {
      throw new Error("broken wire");
    };
    await send("order");
  });
  await expect(failing).rejects.toThrow("broken wire");
});

test("a script that never finishes fails the simulation", async () => {
  await expect(simulate(() => new Promise(() => {}))).rejects.toThrow("has not finished");
});
