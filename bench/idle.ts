import { setTimeout as sleep } from "node:timers/promises";
import { idleProducers, idleSubscriptions } from "../test/unit/support/memory-use.ts";

const count = 10_000;
const topics = 1_000;

/** The measurements for one scenario. */
interface Row {
  bytesEach: number;
  /** Total number of calls during the idle period. */
  calls: number;
}

/**
 * Prints the memory that producers and subscriptions retain after `seconds` of idleness, and the calls that they make
 * meanwhile. Covers producers before and after their first send, and subscriptions with and without a reader.
 */
export async function idle(seconds: number, json: boolean): Promise<void> {
  const results: Record<string, Row> = {
    "producers, nothing sent": await producers(0, seconds),
    "producers, one message sent": await producers(1, seconds),
    "subscriptions, not read": await subscriptions(false, seconds),
    "subscriptions, each in a loop": await subscriptions(true, seconds),
  };
  if (json) {
    console.log(JSON.stringify({ count, topics, seconds, results }));
    return;
  }
  const [each, on] = [count, topics].map((number) => number.toLocaleString("en-US"));
  console.log(`${each} idle producers on ${on} topics, and ${each} idle subscriptions on one topic each`);
  for (const [what, { bytesEach, calls }] of Object.entries(results)) {
    console.log(`${what}: ${Math.round(bytesEach).toLocaleString("en-US")} bytes each, ${calls} calls in ${seconds} s`);
  }
}

async function producers(messages: number, seconds: number): Promise<Row> {
  const { danube, broker, bytesEach } = await idleProducers(count, topics, messages);
  const before = broker.calls();
  await sleep(seconds * 1_000);
  const row = { bytesEach: await bytesEach(), calls: broker.calls() - before };
  await danube.close();
  return row;
}

async function subscriptions(isRead: boolean, seconds: number): Promise<Row> {
  const { bytesEach, calls, end } = await idleSubscriptions(count, isRead);
  // Idle subscriptions make no other calls.
  const before = await calls("HealthCheck");
  await sleep(seconds * 1_000);
  const row = { bytesEach: await bytesEach(), calls: (await calls("HealthCheck")) - before };
  await end();
  return row;
}
