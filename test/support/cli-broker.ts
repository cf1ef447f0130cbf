// One embedded broker for each test file that imports this module, and helpers to run the CLI against it.
import { afterAll, expect } from "vitest";
import { connectAdmin } from "../../src/entries/admin.ts";
import { type EmbeddedBroker, startBroker } from "../../src/entries/testing.ts";
import { type RunningCommand, start } from "./command.ts";

export const broker: EmbeddedBroker = await startBroker();
afterAll(() => broker.close());

let topics = 0;

/** Creates a topic with a new name. */
export async function newTopic(): Promise<string> {
  const topic = `/default/cli-${++topics}-end`;
  await broker.createTopic(topic);
  return topic;
}

export function environment(): Record<string, string> {
  return { DANUBE_URL: broker.urls[0] as string, DANUBE_ADMIN_URL: broker.adminUrl };
}

export function texts(topic: string): string[] {
  return broker.messages(topic).map(({ text }) => text);
}

/** Starts `danube-js consume` and waits for its stream, so that it receives whatever is published next. */
export async function consuming(topic: string, ...args: string[]): Promise<RunningCommand> {
  const running = start(["consume", topic, ...args], environment());
  await subscribed(topic);
  return running;
}

/** A non-reliable topic drops what is published between the creation of a subscription and the opening of its stream. */
export async function subscribed(topic: string): Promise<void> {
  await expect.poll(() => subscriptionsOf(topic), { interval: 50 }).toHaveLength(1);
  const [subscription = ""] = await subscriptionsOf(topic);
  await using admin = connectAdmin(broker.adminUrl);
  await expect
    .poll(() => admin.subscriptions.explain(topic, subscription), { interval: 50 })
    .toMatchObject([{ consumers: 1 }]);
}

export async function subscriptionsOf(topic: string): Promise<string[]> {
  await using admin = connectAdmin(broker.adminUrl);
  return await admin.subscriptions.list(topic);
}
