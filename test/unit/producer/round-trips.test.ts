import { expect, test } from "vitest";
import { countCalls, type Scenario, scenarios } from "../../../bench/round-trips.ts";
import { startBroker } from "../../../src/entries/testing.ts";

test.for([
  ["plain", 3, 4],
  ["with a schema", 3, 4],
  ["partitions: 3", 3, 4],
  ["partitions: 12", 3, 4],
  ["eight discovered partitions", 4, 5],
  ["subscriptions", 3, 3],
  ["subscriptions, partitions: 3", 3, 3],
  ["subscriptions, three discovered partitions", 4, 4],
  ["subscriptions with a backlog", 3, 3],
  ["subscriptions with a cursor and a backlog", 3, 3],
  ["subscriptions with a backlog, partitions: 3", 3, 3],
] as const)(
  'scenario "%s" takes %i round trips with reliable dispatch and %i with default dispatch',
  { tags: "sampled" },
  async ([name, ...expected]) => {
    const scenario = scenarios[name] as Scenario;
    await using broker = await startBroker();
    const counts = await Promise.all([
      countCalls(broker.urls, scenario, "reliable"),
      countCalls(broker.urls, scenario),
    ]);
    expect(counts.map(({ roundTrips }) => roundTrips)).toEqual(expected);
  },
);

// The seed owns none of one partition, and two of eight. Each other owner confirms the seed's redirect with a lookup.
// CloseConsumer checks each broker's release, and one more CreateProducer call detects the dispatch.
test.for([
  ["plain", { TopicLookup: 1 + 1, CloseConsumer: 2, CreateProducer: 1 + 1 }],
  ["eight discovered partitions", { TopicLookup: 1 + 8 + 6, CloseConsumer: 3, CreateProducer: 8 + 1 }],
] as const)(
  'scenario "%s" makes only the necessary calls in a cluster',
  { tags: "sampled" },
  async ([name, expected]) => {
    await using cluster = await startBroker({ brokers: 3 });
    const { calls } = await countCalls(cluster.urls, scenarios[name] as Scenario);
    const counts = [...Map.groupBy(calls, (method) => method)].map(([method, { length }]) => [method, length]);
    expect(Object.fromEntries(counts)).toEqual({ ...expected, TopicPartitions: 1, SendMessage: 1 });
  },
);
