import { describe, expect } from "vitest";
import type { Message } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { failure, setUp, shortWaitMs, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const [topic, replies] = ["/default/prices", "/default/_replies"];
const service = { topic, subscription: "service", create: { dispatch: "reliable" } } as const;
const echo = ({ reply, text }: Message) => reply(text());
const neverSettles = new Promise<never>(() => {});

scenario.slow("unresponsive services do not block requests to another service", async (sim) => {
  const { danube } = await setUp(sim);
  void (await danube.subscribe(service)).run(echo);
  for (const name of ["a", "b", "c"]) {
    const { request } = await danube.createRequester({ topic: `/default/down-${name}` });
    for (const text of numberedTexts(210)) {
      request(text, { timeoutMs: 600_000 }).catch(() => {});
    }
  }
  const { request } = await danube.createRequester({ topic });
  expect(await Promise.all(numberedTexts(30).map(async (text) => (await request(text)).text()))).toEqual(
    numberedTexts(30),
  );
});

describe("a misbehaving requester", () => {
  const request = (replyTo: string) => ({ "x-danube-reply-to": replyTo, "x-danube-correlation-id": "1" });

  scenario.each([
    ["a missing reply topic", request("/default/gone"), 12],
    ["an invalid reply topic", request("no topic"), 12],
    ["the request topic as the reply topic", request(topic), 12],
    ["a missing reply topic and no correlation ID", { "x-danube-reply-to": "/default/gone" }, 12],
    ["a malformed payload", { ...request(replies), malformed: "yes" }, 24],
  ])("keeps serving after receiving requests with %s", async (sim, _, attributes, attempts) => {
    const { danube, cluster } = await setUp(sim);
    const prices = await danube.subscribe(service);
    const requester = await danube.createRequester({ topic });
    let calls = 0;
    const running = prices.run(
      (message) => {
        calls++;
        return "malformed" in message.attributes ? message.json() : echo(message);
      },
      { limit: 13, retries: 1 },
    );
    for (const text of numberedTexts(12)) {
      await cluster.publish(topic, text, { attributes });
    }
    expect((await requester.request("healthy")).text()).toBe("healthy");
    expect([await running, calls, new Set(warningsOf(danube))]).toMatchObject([
      { handled: 1, failed: 12 },
      attempts + 1,
      new Set(["REQUEST_DROPPED"]),
    ]);
    await cluster.acknowledged(topic, "service");
  });

  scenario("dead-letters a request whose reply cannot be sent", async (sim) => {
    const { danube, cluster } = await setUp(sim);
    const prices = await danube.subscribe({ ...service, deadLetter: "/default/dead" });
    await cluster.publish(topic, "sku", { attributes: request("/default/gone") });
    await prices.run(echo, { limit: 1 });
    expect([cluster.messages("/default/dead").length, warningsOf(danube)]).toEqual([1, ["DEAD_LETTERED"]]);
  });

  scenario("keeps a failed job that has a reply topic but no correlation ID", async (sim) => {
    const { danube, cluster } = await setUp(sim);
    const prices = await danube.subscribe(service);
    await cluster.publish(topic, "job", { attributes: { "x-danube-reply-to": replies } });
    await expect(prices.run(({ json }) => json(), { retries: 0 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  });
});

describe("on a reply topic shared with a busy client", () => {
  async function setUpBacklog(sim: Simulation, replySubscription?: string, replyTopic?: string) {
    const fixture = await setUp(sim);
    const { danube, cluster } = fixture;
    void (await danube.subscribe(service)).run(echo);
    const remoteClient = sim.spawn({ rttMs: 150 }).connect();
    const { request } = await remoteClient.createRequester({ topic, replySubscription, replyTopic });
    await request("first");
    // 45 s of replies, at ten per round trip.
    await Promise.all(numberedTexts(3_000).map((text) => cluster.publish(replies, text)));
    await sim.sleep(1_500);
    return { ...fixture, remoteClient, request };
  }

  scenario.slow("skips replies that are addressed to other clients", async (sim) => {
    const { remoteClient, request, admin } = await setUpBacklog(sim);
    expect((await request("second", { timeoutMs: 20_000 })).text()).toBe("second");
    expect(warningsOf(remoteClient)).toEqual(["REPLIES_BEHIND"]);
    await remoteClient.close();
    expect(await admin.subscriptions.list(replies)).toEqual([]);
  });

  scenario.slow("suggests the replyTopic option when a request times out on a busy reply topic", async (sim) => {
    const { request } = await setUpBacklog(sim, "pod-1");
    await expect(request("second", { timeoutMs: 3_000 })).rejects.toMatchObject(
      failure("TIMEOUT", /_replies; set a dedicated "replyTopic"/),
    );
  });

  scenario.slow("does not suggest the replyTopic option if it is set", async (sim) => {
    const { remoteClient, request } = await setUpBacklog(sim, "pod-1", replies);
    const advice = /^[^;]*; do not share this reply topic between clients$/;
    await expect(request("second", { timeoutMs: 3_000 })).rejects.toMatchObject(failure("TIMEOUT", advice));
    expect(remoteClient.status().warnings).toMatchObject([
      { code: "REPLIES_BEHIND", message: expect.stringMatching(advice) },
    ]);
  });
});

describe("while the broker does not respond", () => {
  async function stuck(sim: Simulation, timeoutMs: number) {
    const { danube, cluster } = await setUp(sim);
    const prices = await danube.subscribe({ ...service, deadLetter: "/default/dead" });
    const { request } = await sim.spawn().connect().createRequester({ topic });
    request("sku", { timeoutMs }).catch(() => {});
    await sim.eventually(() => expect(prices.status().received).toBe(1), shortWaitMs);
    for (const rpc of ["SendMessage", "ReportProgress", "TopicLookup"] as const) {
      cluster.fault({ rpc, delayMs: 600_000, times: 1_000 });
    }
    return { danube, prices };
  }

  scenario("stops trying to send a reply at the request's deadline", async (sim) => {
    const { prices } = await stuck(sim, 3_000);
    expect(await prices.run(echo, { limit: 1, forMs: 30_000 })).toMatchObject({ handled: 1, reason: "limit" });
  });

  scenario.each<[string, (message: Message, checkpoint: (value: unknown) => Promise<void>) => unknown]>([
    ["a reply", echo],
    ["a checkpoint", (_, checkpoint) => checkpoint(1)],
    ["an error reply and a dead letter", () => Promise.reject(new Error("no"))],
  ])("abandons %s when stop() times out", async (sim, _, call) => {
    const { danube, prices } = await stuck(sim, 600_000);
    const running = prices.run(
      (message, { checkpoint }) => {
        prices.stop({ timeoutMs: 300 });
        return call(message, checkpoint);
      },
      { retries: 0 },
    );
    expect([await running, warningsOf(danube)]).toEqual([{ handled: 0, failed: 0, reason: "stopped" }, []]);
    expect(sim.now()).toBeLessThan(shortWaitMs);
  });
});

scenario("an aborted handler can still save a checkpoint after stop()", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const jobs = await danube.subscribe(service);
  await cluster.publish(topic, "job");
  await jobs.run(async (_, { signal, checkpoint }) => {
    jobs.stop({ timeoutMs: 0 });
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await checkpoint("page 7");
    signal.throwIfAborted();
  });
  await jobs.close();
  const next = await danube.subscribe(service);
  expect((await next.messages().next()).value.checkpoint?.text()).toBe("page 7");
});

scenario("notifies the requester when a handler exceeds its time limit", async (sim) => {
  const { danube } = await setUp(sim);
  void (await danube.subscribe(service)).run(() => neverSettles, { handlerTimeoutMs: 50, retries: 0 });
  const { request } = await danube.createRequester({ topic });
  await expect(request("sku")).rejects.toMatchObject(failure("HANDLER_FAILED", /failed: DanubeError TIMEOUT$/));
});

scenario("handles a resent request only once", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const prices = await danube.subscribe(service);
  const { request } = await danube.createRequester({ topic });
  cluster.fault({ rpc: "SendMessage", drop: "response", times: 1 });
  const reply = request("sku");
  await sim.eventually(() => expect(cluster.messages(topic)).toHaveLength(2), shortWaitMs);
  void prices.run(echo);
  await Promise.all([reply, cluster.acknowledged(topic, "service")]);
  expect(prices.status()).toMatchObject({ handled: 1, duplicates: 1 });
});

scenario('sends no replies if the "replies" option is false', async (sim) => {
  const { danube } = await setUp(sim);
  const audit = await danube.subscribe({ ...service, subscription: "audit", replies: false });
  const prices = await danube.subscribe(service);
  const { request } = await danube.createRequester({ topic });
  const responses = Promise.all(["answer", "fail"].map(async (text) => (await request(text)).text()));
  const auditing = audit.run(
    ({ text, reply }) => (text() === "fail" ? Promise.reject(new Error("no")) : reply("audit")),
    { retries: 0 },
  );
  await expect(auditing).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  void prices.run(echo);
  expect([await responses, audit.status().handled, warningsOf(danube)]).toEqual([["answer", "fail"], 1, []]);
});

scenario("cancel() rejects only the pending requests of the canceled task", async (sim) => {
  const { danube } = await setUp(sim);
  const prices = await danube.subscribe(service);
  const { request } = await danube.createRequester({ topic });
  const canceled = Promise.allSettled(
    numberedTexts(210).map((text) => request(text, { task: "7", timeoutMs: 600_000 })),
  );
  const other = request("other", { task: "8" });
  await danube.cancel({ topics: [topic], task: "7" });
  expect(await canceled).toMatchObject(Array(210).fill({ reason: { code: "CANCELED" } }));
  void prices.run(echo);
  expect((await other).text()).toBe("other");
});
