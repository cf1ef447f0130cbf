import { describe, expect } from "vitest";
import type { Message, SubscribeOptions } from "../../../src/entries/main.ts";
import { scenario } from "../harness/scenario.ts";
import { abort, closing, closingClient, type Disruption, outage } from "./disruptions.ts";
import { disruptEveryStep } from "./every-step.ts";
import type { Context, Program } from "./program.ts";

// Injects an abort, stop, close, exception or broker outage between any two steps of a subscription. Every promise must
// settle as expected, and nothing may leak.

/** Time limit for each read, so that it ends even if no message arrives. */
const forMs = 40;
/** Maximum wait for unresponsive brokers, covering acknowledgements, closing streams and cleanup. */
const cleanupMs = 8_000;

/** Publishes before, while and after the subscription opens. */
async function publish({ sim, cluster, topic }: Context): Promise<void> {
  for (let i = 0; i < 16; i++) {
    // The topic may not exist yet.
    cluster.publish(topic, String(i)).catch(() => {});
    await sim.sleep(4);
  }
}

/** Covers the life cycle of a subscription: open, consume with each API (including failing handlers), flush, close. */
function consume(options: Partial<SubscribeOptions> = {}, { killsOwner = false } = {}): Program["run"] {
  return async (context) => {
    const { sim, danube, topic, track, controller } = context;
    const { signal } = controller;

    async function runNextTask(): Promise<void> {
      const { nextWork } = context;
      context.nextWork = undefined;
      await sim.sleep(1);
      await nextWork?.();
    }

    async function loop(messages: AsyncIterable<Message | Message[]>): Promise<void> {
      for await (const received of messages) {
        // Access the message as applications do. This is how the client detects a close() from inside the loop.
        for (const message of [received].flat()) {
          message.text();
        }
        await runNextTask();
      }
    }

    async function failOnce({ attempt }: Message): Promise<void> {
      await runNextTask();
      if (attempt === 1) {
        throw new Error("the first attempt");
      }
    }

    void publish(context);
    const subscription = await track("subscribe", danube.subscribe({ topic, subscription: "s", signal, ...options }));
    context.subscription = subscription;
    if (!subscription) {
      return;
    }
    await track("a loop", loop(subscription.messages({ limit: 2, forMs, signal })));
    if (killsOwner) {
      context.killOwner();
    }
    await track("run", subscription.run(failOnce, { limit: 3, forMs, signal, concurrency: 2, retries: () => 1 }));
    const batches = new AbortController();
    void sim.sleep(forMs).then(() => batches.abort());
    await track("batches", loop(subscription.batches({ forMs: 5, signal: batches.signal })));
    // Acknowledgements are retried for 30 s.
    await track("flush", Promise.race([subscription.flush(), sim.sleep(forMs)]));
    await track("close", subscription.close({ timeoutMs: 100 }));
    context.subscription = undefined;
    await track("work that no handler ran", (async () => context.nextWork?.())());
  };
}

async function verify({ cluster, danube, topic: name }: Context): Promise<void> {
  const topic = name.replace("orders", "afterwards");
  const subscription = await danube.subscribe({
    topic,
    subscription: "s",
    create: { dispatch: "non-reliable" },
    createTimeoutMs: 1_000,
  });
  await Promise.all(["0", "1", "2", "3", "4", "5"].map((text) => cluster.publish(topic, text)));
  expect(await subscription.run(() => {}, { limit: 6 })).toMatchObject({ handled: 6 });
  await subscription.close();
}

const newTopic = { verify, cleanupMs, slackMs: cleanupMs };
const defaultSetups = { ...newTopic, existingTopic: {} };

const programs: Program[] = [
  { ...defaultSetups, name: "shared", run: consume() },
  { ...defaultSetups, name: "exclusive", run: consume({ type: "exclusive" }) },
  { ...defaultSetups, name: "key-shared", run: consume({ type: "key-shared" }) },
  { ...newTopic, name: "a new topic", run: consume({ create: { dispatch: "reliable" } }) },
  { ...defaultSetups, name: "a partitioned topic", existingTopic: { partitions: 2 }, run: consume() },
  { ...defaultSetups, name: "the owner dies", run: consume({ type: "exclusive" }, { killsOwner: true }) },
  { ...defaultSetups, name: "a slow token provider", slowToken: true, run: consume() },
];

/** A disruption that the next handler causes. */
function inHandler(name: string, fn: (context: Context) => unknown): Disruption {
  return {
    name,
    inject(context) {
      const current = { ...context };
      context.nextWork = () => fn(current);
      return context.subscription !== undefined && [];
    },
    codes: ["CLOSED"],
    withinMs: cleanupMs,
  };
}

const disruptions: Disruption[] = [
  abort,
  ...[outage, ...closing("the subscription", ({ subscription }) => subscription), ...closingClient].map(
    (disruption) => ({ ...disruption, withinMs: cleanupMs }),
  ),
  {
    name: "the subscription is stopped",
    inject: ({ subscription }) => subscription !== undefined && [Promise.resolve(subscription.stop())],
    codes: ["CLOSED"],
    withinMs: cleanupMs,
  },
  inHandler("a handler closes the subscription twice", ({ subscription }) =>
    Promise.all([subscription?.close(), subscription?.close()]),
  ),
  { ...inHandler("a handler closes the client", ({ danube }) => danube.close()), closesClient: true },
  {
    ...inHandler("a handler throws", () => Promise.reject(new Error("thrown"))),
    codes: ["not a DanubeError: Error: thrown"],
  },
];

describe.each(programs)("a subscription: $name", (program) => {
  scenario.each(disruptions)("settles all promises and leaks no resources when $name", async (sim, disruption) => {
    expect(await disruptEveryStep(sim, program, disruption, 15)).toBeGreaterThan(2);
  });
});
