import { setTimeout as sleep } from "node:timers/promises";
import type { Interceptor } from "@connectrpc/connect";
import { connect, json, type ProducerOptions } from "../src/entries/main.ts";
import { startBroker } from "../src/entries/testing.ts";

type Options = Omit<ProducerOptions<unknown>, "topic">;

export interface Scenario {
  options: Options;
  /** Additional options for the producer that creates the topic. */
  createdWith?: Options;
  /** Leaves unacknowledged messages in the subscriptions, after their consumer has handled this many. */
  backlogAfter?: number;
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  plain: { options: {} },
  "with a schema": { options: { schema: json("views-value", { schema: { type: "string" } }) } },
  "partitions: 3": { options: { partitions: 3 } },
  "partitions: 12": { options: { partitions: 12 } },
  "three discovered partitions": { options: {}, createdWith: { partitions: 3 } },
  subscriptions: { options: { subscriptions: [{ name: "billing" }] } },
  "subscriptions, partitions: 3": { options: { subscriptions: [{ name: "billing" }], partitions: 3 } },
  "subscriptions with a backlog": { options: { subscriptions: [{ name: "billing" }] }, backlogAfter: 0 },
  "subscriptions with a cursor and a backlog": { options: { subscriptions: [{ name: "billing" }] }, backlogAfter: 3 },
  "subscriptions with a backlog, partitions: 3": {
    options: { subscriptions: [{ name: "billing" }], partitions: 3 },
    backlogAfter: 0,
  },
};

/** Longer than a broker takes to respond, so that calls that can overlap do. */
const latencyMs = 250;
const topic = "/default/views";

/** Counts the sequential calls until a new client's first message to an existing topic is acknowledged. */
export async function countRoundTrips(scenario: Scenario, dispatch?: "reliable"): Promise<number> {
  const { options, createdWith, backlogAfter } = scenario;
  await using broker = await startBroker();
  await using creator = connect({ brokers: broker.urls, onEvent() {} });
  const first = await creator.createProducer({ topic, dispatch, ...options, ...createdWith });
  if (backlogAfter !== undefined) {
    await Promise.all(Array.from({ length: 9 }, () => first.send("earlier click")));
  }
  if (backlogAfter) {
    await using billing = await creator.subscribe({ topic, subscription: "billing" });
    await billing.run(() => {}, { limit: backlogAfter });
  }

  let completed = 0;
  const countingInterceptor: Interceptor = (next) => async (request) => {
    const round = completed + 1;
    await sleep(latencyMs);
    return next(request).finally(() => (completed = Math.max(completed, round)));
  };
  await using danube = connect({ brokers: broker.urls, interceptors: [countingInterceptor] });
  const { send } = await danube.createProducer({ topic, dispatch, ...options });
  await send("click");
  return completed;
}

/** Prints the round trips of every scenario, with reliable and with default dispatch. */
export async function printRoundTrips(asJson: boolean): Promise<void> {
  const table: Record<string, { reliable: number; "default dispatch": number }> = {};
  for (const [name, scenario] of Object.entries(scenarios)) {
    table[name] = {
      reliable: await countRoundTrips(scenario, "reliable"),
      "default dispatch": await countRoundTrips(scenario),
    };
  }
  if (asJson) {
    console.log(JSON.stringify(table));
  } else {
    console.table(table);
  }
}
