import { expect, test } from "vitest";
import { countRoundTrips, type Scenario, scenarios } from "../../../bench/round-trips.ts";

test.for([
  ["plain", 3, 4],
  ["with a schema", 3, 4],
  ["partitions: 3", 3, 4],
  ["partitions: 12", 3, 4],
  ["three discovered partitions", 4, 5],
  ["subscriptions", 3, 3],
  ["subscriptions, partitions: 3", 3, 3],
  ["subscriptions with a backlog", 3, 3],
  ["subscriptions with a cursor and a backlog", 3, 3],
  ["subscriptions with a backlog, partitions: 3", 3, 3],
] as const)(
  'scenario "%s" takes %i round trips with reliable dispatch and %i with default dispatch',
  { tags: "sampled" },
  async ([name, ...expected]) => {
    const scenario = scenarios[name] as Scenario;
    expect(await Promise.all([countRoundTrips(scenario, "reliable"), countRoundTrips(scenario)])).toEqual(expected);
  },
);
