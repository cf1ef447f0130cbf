import { expect } from "vitest";
import type { Message, ReplayDeadLettersOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { denied, failure, setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const deadLetter = "/default/dead-orders";
const create = { dispatch: "reliable" } as const;
const finished = { kept: 0, hasFailedAgain: false, isFinished: true };

async function start(sim: Simulation, options: BrokerOptions = {}, partitions?: number) {
  const fixture = await setUp(sim, options);
  const { send } = await fixture.danube.createProducer({ topic, partitions, ...create });
  const app = sim.spawn();
  const operator = app.connect();

  /** Starts a service in its own process. It fails for the texts in `failing`. */
  async function serve(name: string, failing: string[] = [], partitions?: number[]) {
    const subscription = await sim.spawn().connect().subscribe({ topic, subscription: name, deadLetter, partitions });
    const handled: Message[] = [];
    void subscription.run(
      (message) => (failing.includes(message.text()) ? Promise.reject("down") : handled.push(message)),
      {
        retries: 0,
      },
    );
    return { subscription, handled, texts: () => handled.map(({ text }) => text()), fix: () => failing.splice(0) };
  }

  return {
    ...fixture,
    send,
    serve,
    letters: (count: number) => sim.eventually(() => expect(fixture.cluster.messages(deadLetter)).toHaveLength(count)),
    replay: (replayOptions?: ReplayDeadLettersOptions) =>
      app.modules.replayDeadLetters(operator, deadLetter, replayOptions),
  };
}

scenario("only the subscriptions that failed handle a replay", async (sim) => {
  const { send, serve, letters, replay, cluster } = await start(sim);
  const [billing, mail, audit] = [await serve("billing", ["a"]), await serve("mail", ["a"]), await serve("audit")];
  await send("a", { key: "ada", attributes: { tenant: "north" }, deduplicationId: "order 1" });
  await letters(2);
  // A new process remembers no IDs.
  await audit.subscription.close();
  const newAudit = await serve("audit");
  billing.fix();
  mail.fix();
  expect(await replay()).toEqual({ ...finished, replayed: 2 });
  expect([billing.texts(), mail.texts(), newAudit.texts()]).toEqual([["a"], ["a"], []]);
  expect(newAudit.subscription.status().duplicates).toBe(2);
  expect(billing.handled[0]).toMatchObject({ id: "order 1", key: cluster.messages(topic)[0]?.key });
  expect(Object.keys(billing.handled[0]?.attributes ?? {}).sort()).toEqual(["replay-run", "tenant"]);
  await cluster.acknowledged(topic, "audit");
  expect(await replay()).toEqual({ ...finished, replayed: 0 });
});

scenario("allSubscriptions replays a message once, to every subscription", async (sim) => {
  const { send, serve, letters, replay } = await start(sim);
  const [billing, mail] = [await serve("billing", ["a"]), await serve("mail", ["a"])];
  await send("a");
  await letters(2);
  const audit = await serve("audit");
  billing.fix();
  mail.fix();
  expect(await replay({ allSubscriptions: true })).toEqual({ ...finished, replayed: 1 });
  expect([billing.texts(), mail.texts(), audit.texts()]).toEqual([["a"], ["a"], ["a"]]);
});

scenario("replays two letters that differ only in their payload", async (sim) => {
  const { send, serve, letters, replay } = await start(sim);
  for (const [i, text] of ["wrong", "right"].entries()) {
    // A new process does not remember the ID.
    const { subscription } = await serve("billing", [text]);
    await send(text, { deduplicationId: "order 1" });
    await letters(i + 1);
    await subscription.close();
  }
  expect(await replay()).toEqual({ ...finished, replayed: 2 });
});

scenario("a message that keeps failing in two subscriptions does not multiply", async (sim) => {
  const { send, serve, letters, replay } = await start(sim);
  await Promise.all([serve("billing", ["a"]), serve("mail", ["a"])]);
  await send("a");
  for (const count of [2, 4, 6]) {
    await letters(count);
    expect(await replay()).toEqual({ ...finished, replayed: 2, hasFailedAgain: true });
  }
});

scenario("keeps the letters of a missing subscription, and replays those behind them", async (sim) => {
  const { send, serve, letters, replay, admin, danube } = await start(sim);
  const log = await danube.subscribe({ topic: deadLetter, subscription: "log", create });
  let logged = 0;
  void log.run(() => logged++);
  // More than the broker's window.
  const orders = Array.from({ length: 12 }, (_, i) => `order ${i}`);
  const [gone, mail] = [await serve("billing", [...orders]), await serve("mail", ["last"])];
  for (const order of orders) {
    await send(order);
  }
  await letters(12);
  await send("last");
  await letters(13);
  await gone.subscription.close();
  await sim.sleep(5_000);
  await admin.subscriptions.unsubscribe(topic, "billing");
  mail.fix();
  expect(await replay()).toEqual({ ...finished, replayed: 1, kept: 12 });
  expect(await replay()).toEqual({ ...finished, replayed: 0, kept: 12 });
  expect([mail.texts().at(-1), logged]).toEqual(["last", 13]);

  const billing = await serve("billing");
  expect(await replay()).toEqual({ ...finished, replayed: 12 });
  expect(billing.texts()).toEqual(orders);
});

scenario("replays to a subscription whose consumers are stopped", async (sim) => {
  const { send, serve, letters, replay, cluster } = await start(sim);
  const stopped = await serve("billing", ["a"]);
  await send("a");
  await letters(1);
  await cluster.acknowledged(topic, "billing");
  await stopped.subscription.close();
  expect(await replay()).toEqual({ ...finished, replayed: 1 });
  const billing = await serve("billing");
  await sim.eventually(() => expect(billing.texts()).toEqual(["a"]));
});

scenario("replays to the original partition, which may be the only one with the subscription", async (sim) => {
  const { danube, serve, letters, replay } = await start(sim, {}, 3);
  const orders = ["a", "b", "c"];
  const worker = await serve("worker-2", [...orders], [2]);
  const { send } = await danube.createProducer({ topic, route: () => 2 });
  for (const order of orders) {
    await send(order);
  }
  await letters(3);
  worker.fix();
  await replay();
  expect(worker.texts()).toEqual(orders);
});

scenario("a copy of a replay's attributes hides no message", async (sim) => {
  const { send, serve, letters, replay, cluster, danube } = await start(sim);
  const billing = await serve("billing", ["a"]);
  await send("a", { deduplicationId: "order 1" });
  await letters(1);
  billing.fix();
  await replay();
  const attributes = cluster.messages(topic)[1]?.attributes;
  const audit = await serve("audit");
  await cluster.publish(topic, "other client", { attributes });
  await send("other ID", { attributes, controlAttributes: "keep", deduplicationId: "order 2" });
  await sim.eventually(() => expect(audit.texts()).toEqual(["other client", "other ID"]));

  const other = await danube.subscribe({ topic: "/default/invoices", subscription: "audit", create });
  const invoices = await danube.createProducer({ topic: "/default/invoices" });
  await invoices.send("other topic", { attributes, controlAttributes: "keep", deduplicationId: "order 1" });
  expect(await other.run(() => {}, { limit: 1, forMs: shortWaitMs })).toMatchObject({ handled: 1 });
});

scenario("a name with a trailing slash acknowledges no replay by itself", async (sim) => {
  const { send, serve, letters, replay } = await start(sim);
  const billing = await serve("billing", ["a"]);
  await send("a");
  await letters(1);
  const reader = await serve("audit/");
  billing.fix();
  await replay();
  expect(reader.texts()).toEqual(["a"]);
});

scenario("a signal ends the replay, and the next one continues", async (sim) => {
  const { send, serve, letters, replay } = await start(sim);
  const billing = await serve("billing", ["a", "b"]);
  await Promise.all([send("a"), send("b")]);
  await letters(2);
  billing.fix();
  const stop = new AbortController();
  expect(await replay({ signal: stop.signal, onLetter: () => stop.abort() })).toMatchObject({
    replayed: 1,
    isFinished: false,
  });
  expect(await replay()).toEqual({ ...finished, replayed: 1 });
  expect(billing.texts()).toEqual(["a", "b"]);
});

scenario.each([
  [undefined, []],
  [true, ["a"]],
])(
  "the admin API's replay with allSubscriptions: %s gives another subscription %j",
  async (sim, allSubscriptions, expected) => {
    const { send, serve, letters, admin } = await start(sim, {}, 2);
    const billing = await serve("billing", ["a"]);
    await send("a", { deduplicationId: "order 1" });
    await letters(1);
    const audit = await serve("audit");
    billing.fix();
    await admin.subscriptions.replayDeadLetters(topic, "billing", { deadLetterTopic: deadLetter, allSubscriptions });
    await sim.sleep(shortWaitMs);
    expect([billing.handled.map(({ id }) => id), audit.texts()]).toEqual([["order 1"], expected]);
  },
);

scenario.each([
  [undefined, true],
  [undefined, false],
  [2, true],
] as const)("leaves a wrong topic as it was (%s partitions, ManageTopic: %s)", async (sim, partitions, canManage) => {
  const { serve, danube, admin, app, cluster } = await start(sim, {}, partitions);
  await serve("billing");
  if (!canManage) {
    cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
    cluster.fault({ rpc: "ListSubscriptions", ...denied, times: 1 });
  }
  await expect(app.modules.replayDeadLetters(danube, topic)).rejects.toMatchObject(
    failure("TOPIC_CONFLICT", /does not seem to be a dead-letter topic/),
  );
  expect((await admin.topics.describe(topic)).subscriptions).toEqual(["billing"]);
});

scenario("replays after the dead-letter topic has moved", async (sim) => {
  const { send, serve, letters, replay, admin } = await start(sim, { brokers: 2 });
  const billing = await serve("billing", ["a"]);
  await send("a");
  await letters(1);
  await admin.topics.unload(deadLetter);
  await sim.sleep(shortWaitMs);
  billing.fix();
  expect(await replay()).toEqual({ ...finished, replayed: 1 });
});

scenario("fails if a topic with the subscription has only other messages", async (sim) => {
  const { send, serve, letters, replay, danube } = await start(sim);
  const other = await danube.createProducer({ topic: deadLetter, subscriptions: [{ name: "dead-letters" }] });
  await other.send("payment");
  await expect(replay()).rejects.toMatchObject(failure("TOPIC_CONFLICT", /no message .* is a dead letter/));
  await other.send("payment");
  const billing = await serve("billing", ["a"]);
  await send("a");
  await letters(3);
  billing.fix();
  expect(await replay()).toEqual({ ...finished, replayed: 1 });
});

/** Dead-letters 12 signups, which is more than the broker's window, and stops their consumer. */
async function failSignups(sim: Simulation, { danube, letters }: Awaited<ReturnType<typeof start>>) {
  const options = { topic: "/default/signups", subscription: "mail", deadLetter };
  const { send } = await danube.createProducer({ topic: options.topic });
  const signups = Array.from({ length: 12 }, (_, i) => `user ${i}`);
  const failing = await sim.spawn().connect().subscribe(options);
  void failing.run(() => Promise.reject("down"), { retries: 0 });
  for (const [i, signup] of signups.entries()) {
    await send(signup);
    await letters(i + 1);
  }
  await failing.close();
  return { options, signups };
}

scenario.each([false, true])(
  "keeps the dead letters of a non-reliable topic until consumersRunning is set (allSubscriptions: %s)",
  async (sim, allSubscriptions) => {
    const fixture = await start(sim);
    const { send, serve, letters, replay, cluster, danube } = fixture;
    const { options, signups } = await failSignups(sim, fixture);
    const billing = await serve("billing", ["a"]);
    await send("a");
    await letters(13);
    billing.fix();
    // Six deliveries of one message would block the subscription.
    for (let run = 0; run < 7; run++) {
      await expect(replay({ allSubscriptions })).rejects.toMatchObject(
        failure("DISPATCH_MISMATCH", /subscription mail .*"consumersRunning"; replayed \d and kept 12 /),
      );
    }
    expect([billing.texts(), cluster.messages(options.topic).length]).toEqual([["a"], 12]);

    const mailed: string[] = [];
    void (await danube.subscribe(options)).run(({ text }) => mailed.push(text()));
    expect(await replay({ allSubscriptions, consumersRunning: true })).toEqual({ ...finished, replayed: 12 });
    expect(mailed).toEqual(signups);
  },
);
