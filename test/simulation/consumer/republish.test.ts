// Follows "Republish lost messages" in docs/known-issues.md.

import { expect } from "vitest";
import { failoverMs, setUp } from "../fixture.ts";
import { epochMs } from "../harness/clock.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const subscription = "billing";

/** Kills the broker of a consumer that has a stored cursor and a backlog. */
async function crash(sim: Simulation) {
  const { cluster, app, danube } = await setUp(sim, { brokers: 3, failoverMs, faults: "0.23" });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 1);
  const outbox: { id: string; sentAt: number }[] = [];
  const handled: string[] = [];

  async function subscribe() {
    const opened = await danube.subscribe({ topic, subscription, type: "exclusive" });
    void opened.run(async ({ text }) => {
      await app.sleep(30);
      handled.push(text());
    });
    return opened;
  }

  const orders = await subscribe();
  const { send } = await sim.spawn().connect().createProducer({ topic });

  async function publish(count: number, intervalMs: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const id = `order-${outbox.length}`;
      outbox.push({ id, sentAt: epochMs + sim.now() });
      await send(id, { deduplicationId: id });
      await sim.sleep(intervalMs);
    }
  }

  const reportedStart = () =>
    Math.min(
      ...app
        .warnings()
        .flatMap(({ message }) => /sent from (\S+Z)/.exec(message)?.[1] ?? [])
        .map(Date.parse),
    );

  async function seek(): Promise<void> {
    await sim.until(() => Number.isFinite(reportedStart()), 60_000);
    await orders.close();
    // Like the CLI, this is another process.
    await sim.spawn().connectAdmin().subscriptions.seek(topic, subscription, new Date(reportedStart()));
    await subscribe();
  }

  async function republish(): Promise<void> {
    const from = reportedStart();
    for (const { id } of outbox.filter(({ sentAt }) => sentAt >= from)) {
      await send(id, { deduplicationId: id });
      await sim.sleep(50);
    }
    await sim.sleep(30_000);
  }

  await publish(400, 250);
  await publish(100, 0);
  await cluster.kill(1);
  await sim.sleep(failoverMs + 5_000);
  const outcome = () => ({
    lost: outbox.filter(({ id }) => !handled.includes(id)).length,
    repeated: handled.length - new Set(handled).size,
  });
  return { publish, seek, republish, outcome };
}

scenario.slow.each(["busy", "quiet"] as const)(
  "republishing to a %s topic handles every message once",
  async (sim, load) => {
    const { publish, seek, republish, outcome } = await crash(sim);
    expect(outcome().lost).toBeGreaterThan(0);
    const traffic = publish(load === "busy" ? 300 : 0, 200);
    await seek();
    await Promise.all([republish(), traffic]);
    await sim.sleep(1_000);
    expect(outcome()).toEqual({ lost: 0, repeated: 0 });
  },
);
