// A running consumer handles what a seek brings back, but still discards all other repeats.

import { describe, expect } from "vitest";
import type { Handler, Position, SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/events";
const all = numberedTexts(30);
const types = ["shared", "key-shared", "exclusive", "failover"] as const;

async function open(sim: Simulation, type: SubscribeOptions["type"], broker?: BrokerOptions, partitions?: number) {
  const { cluster, app, danube } = await setUp(sim, { faults: "0.23", ...broker });
  await cluster.createTopic(topic, { dispatch: "reliable", partitions });
  const { send } = await danube.createProducer({ topic });
  const operator = sim.spawn().connectAdmin();
  const subscribe = (client = danube) => client.subscribe({ topic, subscription: "index", type });
  const texts: string[] = [];

  async function start(client = danube) {
    const subscription = await subscribe(client);
    void subscription.run(({ text }) => void texts.push(text()));
    return subscription;
  }

  async function sendAll(hasIds = false): Promise<void> {
    for (const text of all) {
      await send(text, { key: text, ...(hasIds && { deduplicationId: text }) });
    }
  }

  /** Waits, and returns what has been handled since the last call. */
  async function handled(ms = 5_000): Promise<string[]> {
    await sim.sleep(ms);
    return texts.splice(0);
  }

  const seek = (to: Position = "beginning", name = topic) => operator.subscriptions.seek(name, "index", to);
  return { cluster, app, danube, send, texts, subscribe, start, sendAll, handled, seek };
}

/** The first message holds back the cursor, so that a broker that loads the topic again repeats all others. */
function holdFirst(texts: string[]): Handler<Uint8Array> {
  return ({ text }, { signal }) =>
    text() === all[0] ? new Promise((_, fail) => signal.addEventListener("abort", fail)) : void texts.push(text());
}

describe.each(types)("a consumer of type %s", (type) => {
  scenario.each([
    [undefined, false],
    [3, true],
  ])("follows each seek (partitions: %s, custom IDs: %s)", async (sim, partitions, hasIds) => {
    const { app, start, sendAll, handled, seek } = await open(sim, type, partitions ? {} : { faults: [] }, partitions);
    await start();
    await sendAll(hasIds);
    for (let round = 0; round < 3; round++) {
      expect((await handled()).toSorted()).toEqual(all.toSorted());
      await seek();
    }
    expect(app.warnings()).toEqual([]);
  });

  scenario.each(["restart", "move", "move and return"])(
    "discards the repeats after a %s, also after a seek",
    async (sim, event) => {
      const { cluster, subscribe, texts, sendAll, handled, seek } = await open(sim, type, {
        brokers: event === "restart" ? 1 : 2,
      });
      void (await subscribe()).run(holdFirst(texts), { concurrency: 3, order: "none" });
      await sendAll();
      for (let round = 0; round < 2; round++) {
        expect(await handled(10_000)).toHaveLength(all.length - 1);
        const acks = cluster.calls("Ack");
        if (event === "restart") {
          await cluster.kill(0);
          await cluster.restart(0);
        } else {
          const owner = ownerOf(cluster, topic);
          await cluster.moveTopic(topic, 1 - owner);
          if (event === "move and return") {
            await cluster.moveTopic(topic, owner);
          }
        }
        expect(await handled(15_000)).toEqual([]);
        expect(cluster.calls("Ack") - acks).toBeGreaterThanOrEqual(all.length - 1);
        await seek();
      }
    },
  );

  scenario("follows a seek while it was stopped", async (sim) => {
    const { start, texts, sendAll, handled, seek } = await open(sim, type);
    const subscription = await start();
    await sendAll();
    await handled();
    subscription.stop();
    await sim.sleep(5_000);
    await seek();
    await sim.sleep(5_000);
    void subscription.run(({ text }) => void texts.push(text()));
    expect((await handled()).toSorted()).toEqual(all.toSorted());
  });
});

scenario.each(types)("%s replicas handle each message once after a seek", async (sim, type) => {
  const { start, sendAll, handled, seek } = await open(sim, type);
  const first = await start();
  await sendAll();
  await handled();
  const second = await start(sim.spawn().connect());
  await handled(15_000);
  await seek();
  expect(new Set(await handled(15_000))).toEqual(new Set(all));
  // The first replica takes over what it had handled long ago.
  await second.close();
  await seek();
  expect([(await handled(15_000)).toSorted(), first.status().ready]).toEqual([all.toSorted(), true]);
});

scenario("two consumers of one process count a seek once", async (sim) => {
  const { cluster, app, subscribe, texts, sendAll, handled, seek } = await open(sim, "shared");
  for (const client of [app.connect(), app.connect()]) {
    void (await subscribe(client)).run(holdFirst(texts), { concurrency: 2, order: "none" });
    await sim.sleep(500);
  }
  await sendAll();
  await handled();
  await seek();
  expect(await handled()).toHaveLength(all.length - 1);
  await cluster.kill(0);
  await cluster.restart(0);
  expect(await handled(15_000)).toEqual([]);
});

scenario("a seek of one partition repeats only its messages", async (sim) => {
  const { cluster, start, sendAll, handled, seek } = await open(sim, "shared", {}, 2);
  await start();
  await sendAll(true);
  await handled();
  await seek("beginning", `${topic}-part-1`);
  expect(await handled()).toHaveLength(cluster.messages(`${topic}-part-1`).length);
});

scenario("resends are discarded before, within and after what a seek brings back", async (sim) => {
  const { start, sendAll, handled, seek } = await open(sim, "shared");
  await start();
  await sendAll(true);
  await handled();
  await seek(20);
  await sendAll(true);
  expect(await handled()).toEqual(all.slice(20));
  await seek();
  expect(await handled()).toEqual(all);
  await sendAll(true);
  expect(await handled()).toEqual([]);
});

scenario("a resend of a message that was first handled after a seek is discarded", async (sim) => {
  const { send, start, sendAll, handled, seek } = await open(sim, "shared");
  await sendAll(true);
  await start();
  await send("new");
  expect(await handled()).toEqual(["new"]);
  await seek();
  expect(await handled()).toEqual([...all, "new"]);
  await sendAll(true);
  expect(await handled()).toEqual([]);
});

scenario("follows a seek right after it has subscribed, and the next one", async (sim) => {
  const { start, sendAll, handled, seek } = await open(sim, "shared");
  await start();
  await sendAll();
  expect(await handled(200)).toEqual(all);
  await seek();
  expect(await handled(1_500)).toEqual(all);
  await seek();
  expect(await handled()).toEqual(all);
});

scenario("the next consumer of the process continues what a seek has brought back", async (sim) => {
  const { subscribe, start, texts, sendAll, handled, seek } = await open(sim, "shared");
  const subscription = await subscribe();
  await sendAll();
  await sim.sleep(2_000);
  await subscription.run(() => {}, { limit: all.length });
  await subscription.flush();
  await seek();
  await subscription.run(({ text }) => void texts.push(text()), { limit: 5 });
  await subscription.close();
  await start();
  expect(await handled()).toEqual(all);
});

describe("unfinished messages", () => {
  /** The sixth message runs for `ms` whatever its signal, and nine others wait. */
  async function withSlowJob(sim: Simulation, ms: number) {
    const fixture = await open(sim, "shared");
    const signals: AbortSignal[] = [];
    void (await fixture.subscribe()).run(async ({ text }, { signal }) => {
      fixture.texts.push(text());
      if (text() === all[5] && signals.push(signal) === 1) {
        await sim.sleep(ms);
      }
    });
    await fixture.sendAll();
    expect(await fixture.handled(3_000)).toEqual(all.slice(0, 6));
    return { ...fixture, signals };
  }

  scenario.each([
    [0, 6_000],
    [3, 6_000],
    [3, 20_000],
    [8, 6_000],
  ])("are handled again in order after a seek to %i (job of %i ms)", async (sim, offset, ms) => {
    const { app, handled, seek, signals } = await withSlowJob(sim, ms);
    await seek(offset);
    expect([await handled(30_000), signals[0]?.aborted, app.warnings()]).toEqual([all.slice(offset), false, []]);
  });

  scenario("are given up after a seek past them", async (sim) => {
    const { send, handled, seek } = await withSlowJob(sim, 6_000);
    await seek("next");
    await send("new");
    expect(await handled(10_000)).toEqual(["new"]);
  });
});
