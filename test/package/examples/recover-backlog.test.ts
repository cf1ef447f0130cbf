// Brokers store a cursor only after 10 s, and a recovery ends after 10 idle seconds, so these tests overlap.

import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Message } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, type TestContext, test } from "vitest";
import { recoverBacklog } from "../../../examples/consumer/recover-backlog.ts";
import { run } from "../../../scripts/run.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const options = { concurrent: true, timeout: 90_000 };
const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix} ${i}`);

/** Starts a subscription with two partitions and a stored cursor in each, and closes its consumer. */
async function stoppedSubscription({ onTestFinished }: TestContext) {
  const broker = await startBroker({ generation: "0.15", faults: "0.15.1" });
  const warnings: string[] = [];
  const danube = connect({
    brokers: broker.urls,
    onEvent: (event) => void (event.type === "warning" && warnings.push(event.message)),
  });
  onTestFinished(() => danube.close({ timeoutMs: 0 }).finally(broker.close));
  const orders = await danube.subscribe({ ...billing, create: { dispatch: "reliable", partitions: 2 } });
  const { send } = await danube.createProducer({ topic });
  const publish = (texts: string[]) => Promise.all(texts.map((text) => send(text)));
  await sleep(10_500);
  await publish(numbered("handled", 2));
  await orders.run(() => {}, { limit: 2 });
  await orders.close();
  return { broker, danube, publish, warnings };
}

test("recovers a skipped backlog twice, even if the handler calls ack()", options, async (context) => {
  const { danube, publish, warnings } = await stoppedSubscription(context);
  const backlog = numbered("order", 800);
  await publish(backlog);
  for (const run of [1, 2]) {
    const recovered: string[] = [];
    const ranges = await recoverBacklog(danube, { ...billing, run }, async ({ text, ack }) => {
      // A broker would store the cursor with the first acknowledgement after this.
      if (run === 1 && recovered.length === 400) await sleep(10_500);
      recovered.push(text());
      ack();
    });
    context.expect(recovered.sort()).toEqual(backlog.toSorted());
    context.expect([...ranges.keys()].sort()).toEqual([0, 1]);
  }
  context.expect(warnings).toEqual([]);

  const orders = await danube.subscribe(billing);
  // Each partition has kept the window that it had filled, and its newest messages.
  context.expect(await orders.run(() => {}, { forMs: 5_000 })).toMatchObject({ handled: 2 * (10 + 256) });
  await orders.close();
  context.expect(warnings[0]).toContain('"Recover a skipped backlog" in docs/recovery.md');
});

test("the command prints only the messages between FROM and TO", options, async (context) => {
  const { broker, publish } = await stoppedSubscription(context);
  const times: string[] = [];
  for (const prefix of ["before", "between", "after"]) {
    await publish(numbered(prefix, 30));
    await sleep(20);
    times.push(new Date().toJSON());
    await sleep(20);
  }
  const recover = (...args: string[]) =>
    run("node", ["examples/consumer/recover-backlog.ts", topic, ...args], { env: { DANUBE_URL: broker.urls.join() } });
  const [found, unknown] = await Promise.all([recover("billing", "1", ...times.slice(0, 2)), recover("biling", "1")]);
  context.expect(found.code, found.output).toBe(0);
  context.expect(found.output.match(/^[a-z]+ \d+$/gm)?.sort()).toEqual(numbered("between", 30).sort());
  context.expect(found.output).toMatch(/^partition 1: read from 20\S+Z to 20\S+Z$/m);
  context.expect(unknown).toMatchObject({ code: 1, output: expect.stringContaining("may have no stored cursor") });
});

test("a nack ends the recovery with its reason", options, async (context) => {
  const { danube, publish } = await stoppedSubscription(context);
  await publish(["order"]);
  const handler = ({ nack }: Message) => nack({ reason: "database is down" });
  await context.expect(recoverBacklog(danube, { ...billing, run: 1 }, handler)).rejects.toThrow("database is down");
});

test.each([{ run: 0 }, { run: Number.NaN }, { run: 1, from: new Date("yesterday") }])("rejects %o", async (backlog) => {
  await using broker = await startBroker();
  await using danube = connect(broker.urls);
  await expect(recoverBacklog(danube, { ...billing, ...backlog }, () => {})).rejects.toThrow(RangeError);
  expect(broker.calls("Subscribe")).toBe(0);
});
