import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Order } from "../../../src/entries/main.ts";
import { withoutGeneratedId } from "../../support/predictable-sends.ts";
import { check } from "../../support/property.ts";
import { seeded } from "../../support/random.ts";
import { type Simulation, simulate } from "../harness/simulation.ts";
import { type Send, Trial, type TrialOptions, topic } from "./trial.ts";

// Complements the random scenarios with what they do not exercise: small queues, aborts, flush(), close() with a
// timeout, and every kind of failure of a single call.

const weights = { send: 50, burst: 6, ready: 10, flush: 4, move: 8, restart: 2, faults: 6, wait: 8, reopen: 1 };
type Operation = keyof typeof weights;

const operation = fc.constantFrom(
  ...Object.entries(weights).flatMap(([name, weight]) => Array<Operation>(weight).fill(name as Operation)),
);

const plans = fc.noBias(
  fc.record({
    seed: fc.noShrink(fc.nat()),
    resend: fc.constantFrom("always", "always", "never"),
    maxQueuedMessages: fc.integer({ min: 1, max: 30 }),
    maxQueuedBytes: fc.integer({ min: 500, max: 8_500 }),
    maxInFlight: fc.integer({ min: 1, max: 5 }),
    operations: fc.array(operation, { maxLength: 400, size: "max" }),
    recovers: fc.boolean(),
  }),
);

describe.each<Order>(["partition", "key", "none"])("order %s", (order) => {
  test.each([undefined, 3])("preserves the guarantees of send() under random faults (partitions: %s)", (partitions) => {
    const property = fc.asyncProperty(plans, ({ seed, operations, recovers, ...options }) =>
      simulate((sim) => run(sim, { ...options, order, partitions }, { seed, operations, recovers }), { seed }),
    );
    return check(property, 5);
  });
});

async function run(
  sim: Simulation,
  options: TrialOptions,
  { seed, operations, recovers }: { seed: number; operations: Operation[]; recovers: boolean },
): Promise<void> {
  const random = seeded(seed);
  const cluster = await sim.startCluster({ brokers: 3, loadMs: 1, failoverMs: random.below(30) });
  const trial = new Trial(sim, cluster, random, options);
  const { app, danube, transport, sends } = trial;
  let isRestarting = false;

  async function restart(broker: number): Promise<void> {
    isRestarting = true;
    await cluster.kill(broker);
    await sim.sleep(random.below(60));
    await cluster.restart(broker);
    isRestarting = false;
  }

  const perform: Record<Operation, () => unknown> = {
    send: () => trial.send(),
    burst: () => Array.from({ length: 5 }, () => trial.send()),
    ready: () => trial.sendWhenReady(),
    flush: () => trial.flush(),
    move: () => isRestarting || cluster.moveTopic(random.pick(cluster.topics()).topic, random.below(3)),
    restart: () => isRestarting || void restart(random.below(3)),
    faults: () => (transport.faults = { rate: random.pick([0, 0.1, 0.5]), mayBePermanent: random.below(2) === 0 }),
    wait: () => sim.sleep(random.below(30)),
    reopen: () => trial.close("producer").then(() => trial.open()),
  };
  await trial.open();
  for (const name of operations) {
    await perform[name]();
    await sim.sleep(random.below(4));
    trial.checkQueue();
  }
  if (recovers) {
    await trial.recover();
  }
  await trial.close("client");
  expect([transport.inFlight.size, transport.open.size, app.handles().open]).toEqual([0, 0, 0]);

  // Let the calls that are still in transit reach the brokers.
  await sim.sleep(200);
  expect([trial.pending(), trial.waiting, transport.abortedSends]).toEqual([[], 0, 0]);
  const queued = sends.filter(({ wasQueued }) => wasQueued);
  expect(danube.status().counters).toMatchObject({
    messagesAcknowledged: queued.filter(({ result }) => result?.id).length,
    messagesFailed: queued.filter(({ result }) => result?.error).length,
  });
  expectTrueOutcomes(trial, options);
  expectOrder(trial, options);
}

function expectTrueOutcomes(trial: Trial, { resend }: TrialOptions): void {
  const stored = Map.groupBy(trial.stored(), ({ text }) => Number.parseInt(text, 10));
  expect([...stored.keys()].filter((index) => !trial.sends[index])).toEqual([]);
  for (const { index, content, wasQueued, result } of trial.sends) {
    const { id, error, wasStored } = result ?? {};
    const copies = stored.get(index) ?? [];
    const destination = id && (id.partition === undefined ? topic : `${topic}-part-${id.partition}`);
    for (const { text, key, attributes, topic } of copies) {
      expect({ text, key, attributes: withoutGeneratedId(attributes), topic }).toEqual({
        ...content,
        topic: destination ?? copies[0]?.topic,
      });
    }
    if (resend === "never") {
      expect(copies.length, `copies of #${index}`).toBeLessThanOrEqual(1);
    }
    if (id) {
      expect([wasStored, id.topic], `#${index} when it was acknowledged`).toEqual([true, topic]);
    } else if (error?.outcome !== "unknown") {
      expect([error?.outcome, copies], `#${index}`).toEqual([expect.stringMatching(/^(not-sent|rejected)$/), []]);
    }
    if (!wasQueued) {
      const code = expect.stringMatching(/^(QUEUE_FULL|MESSAGE_TOO_LARGE|CLOSED|CANCELED)$/);
      expect(error, `the error of #${index}, which was not queued`).toMatchObject({ code, outcome: "not-sent" });
    }
  }
}

function expectOrder(trial: Trial, { order, maxInFlight }: TrialOptions): void {
  const { sendsPerTopic, sendsPerKey, creationsPerTopic } = trial.transport.peaks;
  expect(creationsPerTopic).toBeLessThanOrEqual(1);
  expect(sendsPerTopic).toBeLessThanOrEqual(order === "partition" ? 1 : maxInFlight);
  if (order === "none") {
    return;
  }
  expect(sendsPerKey).toBeLessThanOrEqual(1);
  const groups = Map.groupBy(trial.stored(), ({ topic, key }) => (order === "key" ? `${topic} ${key}` : topic));
  for (const messages of groups.values()) {
    const firstCopies = [...new Set(messages.map(({ text }) => trial.sends[Number.parseInt(text, 10)] as Send))];
    // A message that failed before it was stored may arrive late.
    const indexes = firstCopies.filter(({ result }) => result?.wasStored).map(({ index }) => index);
    expect(indexes).toEqual(indexes.toSorted((a, b) => a - b));
  }
}
