import { setTimeout as sleep } from "node:timers/promises";
import type { Interceptor } from "@connectrpc/connect";
import { connect, json, type ProducerOptions } from "../src/entries/main.ts";
import { startBroker } from "../src/entries/testing.ts";

type Options = Omit<ProducerOptions<unknown>, "topic">;

export interface Scenario {
  options: Options;
  /** Additional options for the producer that creates the topic. */
  createdWith?: Options;
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  plain: { options: {} },
  "with a schema": { options: { schema: json("views-value", { schema: { type: "string" } }) } },
  "partitions: 3": { options: { partitions: 3 } },
  "partitions: 12": { options: { partitions: 12 } },
  "three discovered partitions": { options: {}, createdWith: { partitions: 3 } },
  subscriptions: { options: { subscriptions: [{ name: "billing" }] } },
};

/** Longer than a broker takes to respond, so that calls that can overlap do. */
const latencyMs = 250;
const topic = "/default/views";

/** Counts the sequential calls until a new client's first message to an existing topic is acknowledged. */
export async function countRoundTrips({ options, createdWith }: Scenario, dispatch?: "reliable"): Promise<number> {
  await using broker = await startBroker({ generation: "0.19" });
  await using creator = connect({ brokers: broker.urls, onEvent() {} });
  await creator.createProducer({ topic, dispatch, ...options, ...createdWith });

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
