// A message is not acknowledged while its work may be unfinished, although nothing has thrown.

import { connectable, defer, lastValueFrom } from "rxjs";
import { describe, expect } from "vitest";
import type { Handler, Message, SubscribeOptions } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";

async function open(sim: Simulation, options: Partial<SubscribeOptions> = {}, dispatch = "reliable") {
  const { cluster, app, danube } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch: dispatch as "reliable" | "non-reliable" });
  const subscribe = (client = danube) => client.subscribe({ topic, subscription: "s", ...options });
  const events = (type: string) => danube.status().events.filter((event) => event.type === type);
  return { cluster, app, subscribe, events, jobs: await subscribe() };
}

describe("a handler that returns after its signal has aborted", () => {
  scenario.each([
    ["stop", "reads its signal", 1],
    ["close", "reads its signal", 1],
    ["stop", "ignores its signal", 0],
    ["close", "ignores its signal", 0],
    ["stop", "reads its signal and calls ack()", 0],
  ] as const)("%s(): one that %s is redelivered %i time(s)", async (sim, method, behaviour, redeliveries) => {
    const { cluster, app, subscribe, events, jobs } = await open(sim, { deadLetter: "/default/dead" });
    await cluster.publish(topic, "job");
    const handler: Handler<Uint8Array> = async (message, context) => {
      await app.sleep(10_500);
      if (behaviour.startsWith("reads") && context.signal.aborted && behaviour.endsWith("ack()")) {
        message.ack();
      }
    };
    const running = jobs.run(handler, { retries: 0 });
    await sim.sleep(1_000);
    await jobs[method]({ timeoutMs: method === "stop" ? 100 : 10_000 });
    expect(await running).toMatchObject({ handled: 1 - redeliveries, failed: 0 });
    await jobs.close();
    expect(await (await subscribe()).run(() => {}, { forMs: 5_000 })).toMatchObject({ handled: redeliveries });
    expect(events("handler-failed")).toEqual([]);
  });

  scenario("is acknowledged if it has read a signal that did not abort", async (sim) => {
    const { cluster, jobs } = await open(sim);
    await cluster.publish(topic, "job");
    await jobs.run((_, { signal }) => signal.aborted || jobs.stop({ timeoutMs: 100 }));
    await cluster.acknowledged(topic, "s");
    expect(jobs.status().handled).toBe(1);
  });

  scenario("can still acknowledge later with manual acknowledgement", async (sim) => {
    const { cluster, app, jobs } = await open(sim, { ack: "manual" });
    await cluster.publish(topic, "job");
    let job: Message | undefined;
    await jobs.run(async (message, { signal }) => {
      jobs.stop({ timeoutMs: 0 });
      await app.sleep(100);
      job = signal.aborted ? message : undefined;
    });
    job?.ack();
    expect(jobs.status().handled).toBe(1);
  });

  scenario("leaves the job to the consumer that has taken over", async (sim) => {
    const { cluster, subscribe, jobs } = await open(sim, { type: "exclusive" });
    await cluster.publish(topic, "job");
    let hasReturned = false;
    void jobs.run(async (_, { signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      hasReturned = true;
    });
    await sim.sleep(1_000);
    const next = await subscribe(sim.spawn().connect());
    await sim.until(() => hasReturned);
    expect(await next.run(() => {}, { limit: 1 })).toMatchObject({ handled: 1 });
    expect(jobs.status().handled).toBe(0);
  });
});

describe("a handler's result", () => {
  const effect3 = { [Symbol.for("effect/Effect")]: {} };

  scenario.each([
    ["an Observable", () => defer(async () => {}), /returned an Observable.*lastValueFrom/],
    ["a promise of an Observable", async () => defer(async () => {}), /returned an Observable/],
    ["an async generator", async function* () {}, /returned a generator.*async function/],
    ["a generator", function* () {}, /returned a generator/],
    ["an Effect of version 3", () => effect3, /returned an Effect.*Effect\.runPromise/],
    ["an Effect of version 4", () => ({ "~effect/Effect": {} }), /returned an Effect/],
  ] as const)("%s fails the attempt", async (sim, _, handler, message) => {
    const { cluster, events, jobs } = await open(sim);
    await cluster.publish(topic, "job");
    await expect(jobs.run(handler, { retries: 0 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    expect(events("handler-failed")).toMatchObject([{ error: { message: expect.stringMatching(message) } }]);
  });

  scenario.each([
    ["the promise of an Observable's value", () => lastValueFrom(defer(async () => null))],
    ["an Option, which is also an Effect", () => ({ ...effect3, _tag: "Some" })],
    ["a connectable Observable", () => connectable(defer(async () => {}))],
    ["a Fiber, which is also an Effect", () => ({ ...effect3, [Symbol.for("effect/Fiber")]: {} })],
    ["a store", () => ({ subscribe() {} })],
    ["an array", () => [1]],
    ["a stream", () => new ReadableStream()],
  ] as const)("%s is ignored", async (sim, _, handler) => {
    const { cluster, jobs } = await open(sim);
    await cluster.publish(topic, "job");
    expect(await jobs.run(handler, { limit: 1 })).toMatchObject({ handled: 1 });
  });

  scenario("an Observable from the deadLetter function keeps the message", async (sim) => {
    const { cluster, jobs } = await open(sim, { deadLetter: () => defer(async () => {}) });
    await cluster.publish(topic, "job");
    await expect(jobs.run(({ nack }) => nack(), { retries: 0 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    expect(jobs.status()).toMatchObject({ deadLettered: 0, setAside: 1 });
  });
});

describe.each([true, false])("a stream that reads ahead (the dispatch query succeeds: %s)", (canQuery) => {
  async function read(sim: Simulation, dispatch: string, options?: Partial<SubscribeOptions>, acks = false) {
    const { cluster, events, jobs } = await open(sim, options, dispatch);
    if (!canQuery) {
      cluster.fault({ rpc: "Subscribe", ...denied });
    }
    const reader = jobs.readable({ limit: 3 }).getReader();
    const readAll = async () => {
      for (let result = await reader.read(); !result.done; result = await reader.read()) {
        if (acks) {
          result.value.ack();
        }
      }
    };
    const ended = readAll().catch(String);
    for (const text of numberedTexts(3)) {
      await sim.sleep(2_000);
      await cluster.publish(topic, text);
    }
    return { error: await ended, jobs, warnings: events("warning") };
  }

  scenario("fails on a reliable topic, and keeps every message in order", async (sim) => {
    const { error, jobs } = await read(sim, "reliable");
    expect(error).toMatch(/^TypeError: a stream reads/);
    const texts: string[] = [];
    await jobs.run(({ text }) => texts.push(text()), { forMs: 1_000 });
    expect(texts).toEqual(numberedTexts(3));
  });

  scenario.each([
    ["on a non-reliable topic", "non-reliable", {}, false],
    ["in a temporary subscription", "reliable", { temporary: true }, false],
    ["if each message is acknowledged explicitly", "reliable", {}, true],
  ] as const)("continues %s", async (sim, _, dispatch, options, acks) => {
    const { error, jobs, warnings } = await read(sim, dispatch, options, acks);
    expect([error, jobs.status().handled, warnings]).toEqual([undefined, 3, []]);
  });

  scenario("keeps the only message of a reliable topic", async (sim) => {
    const { cluster, jobs } = await open(sim);
    await cluster.publish(topic, "job");
    if (!canQuery) {
      cluster.fault({ rpc: "Subscribe", ...denied });
    }
    const reader = jobs.readable({ limit: 1 }).getReader();
    await reader.read();
    const [{ status }] = await Promise.allSettled([reader.read()]);
    expect(status).toBe(canQuery ? "rejected" : "fulfilled");
    expect(await jobs.run(() => {}, { forMs: 1_000 })).toMatchObject({ handled: 1 });
  });
});
