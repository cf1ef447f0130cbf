import { setTimeout as sleep } from "node:timers/promises";
import { idleProducers, idleSubscriptions } from "../test/support/memory-use.ts";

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
export async function benchIdle(seconds: number, json: boolean): Promise<void> {
  const results: Record<string, Row> = {
    "producers, nothing sent": await measureProducers(0, seconds),
    "producers, one message sent": await measureProducers(1, seconds),
    "subscriptions, not read": await measureSubscriptions(false, seconds),
    "subscriptions, each in a loop": await measureSubscriptions(true, seconds),
  };
  if (json) {
    console.log(JSON.stringify({ count, topics, seconds, results }));
    return;
  }
  const [countText, topicsText] = [count, topics].map((number) => number.toLocaleString("en-US"));
  console.log(
    `${countText} idle producers on ${topicsText} topics, and ${countText} idle subscriptions on one topic each`,
  );
  for (const [scenario, { bytesEach, calls }] of Object.entries(results)) {
    console.log(
      `${scenario}: ${Math.round(bytesEach).toLocaleString("en-US")} bytes each, ${calls} calls in ${seconds} s`,
    );
  }
}

async function measureProducers(messages: number, seconds: number): Promise<Row> {
  const { danube, broker, bytesEach } = await idleProducers(count, topics, messages);
  const callsBefore = broker.calls();
  await sleep(seconds * 1_000);
  const row = { bytesEach: await bytesEach(), calls: broker.calls() - callsBefore };
  await danube.close();
  return row;
}

async function measureSubscriptions(isRead: boolean, seconds: number): Promise<Row> {
  const { bytesEach, calls, end } = await idleSubscriptions(count, isRead);
  // Idle subscriptions make no other calls.
  const callsBefore = await calls("HealthCheck");
  await sleep(seconds * 1_000);
  const row = { bytesEach: await bytesEach(), calls: (await calls("HealthCheck")) - callsBefore };
  await end();
  return row;
}
