import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { Interceptor } from "@connectrpc/connect";
import { splitAddresses } from "../src/cluster/routing/brokers-option.ts";
import { connect, json, type ProducerOptions } from "../src/entries/main.ts";
import { startBroker } from "../src/entries/testing.ts";
import { uniqueTopic } from "./workloads.ts";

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
  "one discovered partition": { options: {}, createdWith: { partitions: 1 } },
  "eight discovered partitions": { options: {}, createdWith: { partitions: 8 } },
  subscriptions: { options: { subscriptions: [{ name: "billing" }] } },
  "subscriptions, partitions: 3": { options: { subscriptions: [{ name: "billing" }], partitions: 3 } },
  "subscriptions, three discovered partitions": {
    options: { subscriptions: [{ name: "billing" }] },
    createdWith: { partitions: 3 },
  },
  "subscriptions with a backlog": { options: { subscriptions: [{ name: "billing" }] }, backlogAfter: 0 },
  "subscriptions with a cursor and a backlog": { options: { subscriptions: [{ name: "billing" }] }, backlogAfter: 3 },
  "subscriptions with a backlog, partitions: 3": {
    options: { subscriptions: [{ name: "billing" }], partitions: 3 },
    backlogAfter: 0,
  },
};

/** What a new client needs until its first message is acknowledged. */
export interface Counts {
  /** The calls that wait for each other, without handshakes. */
  roundTrips: number;
  /** The method of each call, including those that travel with the message. */
  calls: string[];
}

/** Longer than a broker takes to respond, so that calls that can overlap do. */
const latencyMs = 250;

/** Counts the calls of a new client for an existing topic. Its first seed is the broker that owns the least of it. */
export async function countCalls(brokers: string[], scenario: Scenario, dispatch?: "reliable"): Promise<Counts> {
  const topic = uniqueTopic();
  const owners = await createTopic(brokers, topic, scenario, dispatch);
  const shareOf = (url: string) => owners.filter((owner) => owner === url).length;

  const started: { method: string; round: number }[] = [];
  let completed = 0;
  const countingInterceptor: Interceptor = (next) => async (request) => {
    const round = completed + 1;
    started.push({ method: request.method.name, round });
    await sleep(latencyMs);
    return next(request).finally(() => (completed = Math.max(completed, round)));
  };
  await using danube = connect({
    brokers: brokers.toSorted((a, b) => shareOf(a) - shareOf(b)),
    interceptors: [countingInterceptor],
  });
  const { send } = await danube.createProducer({ topic, dispatch, ...scenario.options });
  await send("click");
  const roundTrips = completed;
  return { roundTrips, calls: started.filter(({ round }) => round <= roundTrips).map(({ method }) => method) };
}

/** Resolves with the URL of each partition's owner. */
async function createTopic(
  brokers: string[],
  topic: string,
  { options, createdWith, backlogAfter }: Scenario,
  dispatch: "reliable" | undefined,
): Promise<string[]> {
  const owners = new Map<string, string>();
  await using creator = connect({
    brokers,
    onEvent: (event) => void (event.type === "owner-found" && owners.set(event.topic, event.url)),
  });
  const first = await creator.createProducer({ topic, dispatch, ...options, ...createdWith });
  if (backlogAfter !== undefined) {
    await Promise.all(Array.from({ length: 9 }, () => first.send("earlier click")));
  }
  if (backlogAfter) {
    await using billing = await creator.subscribe({ topic, subscription: "billing" });
    await billing.run(() => {}, { limit: backlogAfter });
  }
  return [...owners.values()];
}

/** Prints the counts on the brokers in DANUBE_TEST_URL, or else on an embedded broker and an embedded cluster. */
export async function printRoundTrips(asJson: boolean): Promise<void> {
  const urls = process.env["DANUBE_TEST_URL"];
  if (urls) {
    return printCounts(`brokers at ${urls}`, splitAddresses(urls), asJson);
  }
  await using standalone = await startBroker();
  await printCounts("embedded standalone broker", standalone.urls, asJson);
  await using cluster = await startBroker({ brokers: 3 });
  await printCounts("embedded cluster of three brokers", cluster.urls, asJson);
}

async function printCounts(servers: string, brokers: string[], asJson: boolean): Promise<void> {
  const rows: Record<string, Record<string, number>> = {};
  for (const [name, scenario] of Object.entries(scenarios)) {
    const byDefault = await countCalls(brokers, scenario);
    const reliable = await countCalls(brokers, scenario, "reliable");
    rows[name] = {
      "default dispatch: round trips": byDefault.roundTrips,
      "default dispatch: calls": byDefault.calls.length,
      "reliable: round trips": reliable.roundTrips,
      "reliable: calls": reliable.calls.length,
    };
  }
  console.log(asJson ? JSON.stringify({ servers, rows }) : servers);
  if (!asJson) {
    console.table(rows);
  }
}
