import { Code } from "@connectrpc/connect";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { embeddedArrivals } from "./arrivals.ts";
import { calling } from "./calls.ts";
import type { Outcome } from "./judge.ts";
import type { ErrorRow, Rpc, Setup } from "./row.ts";
import { runRow, type World } from "./world.ts";

/** The setups that the embedded broker can emulate. The others depend on a real broker's files and processes. */
const options: Partial<Record<Setup, BrokerOptions>> = {
  standalone: {},
  cluster: { brokers: 3, loadMs: 20 },
  secure: { tokens: ["everything"] },
  "no-auto-create": { mode: "cluster", autoCreateTopics: false },
  policies: {
    mode: "cluster",
    loadMs: 20,
    maxProducersPerTopic: 1,
    maxSubscriptionsPerTopic: 3,
    maxConsumersPerTopic: 3,
    maxConsumersPerSubscription: 2,
    maxMessageSize: 1_000,
  },
};

export interface EmbeddedOutcome extends Outcome {
  how: "by itself" | "on demand";
}

const defaultSetups: readonly Setup[] = ["standalone", "cluster"];

/** Makes the embedded broker return the row's response for every RPC and setup, and returns the outcomes. */
export async function runEmbedded(row: ErrorRow): Promise<EmbeddedOutcome[]> {
  const outcomes: EmbeddedOutcome[] = [];
  const { provoke, setups = defaultSetups } = row;
  for (const rpc of row.rpcs) {
    if (provoke && row.onDemand === undefined) {
      for (const setup of setups.filter((one) => options[one])) {
        outcomes.push({ how: "by itself", ...(await withBroker(setup, (world) => runRow(row, rpc, world, provoke))) });
      }
    } else {
      outcomes.push(...(await demanded(row, rpc)));
    }
  }
  return outcomes;
}

/** Injects the response permanently and, if the client should retry, also once and twice. */
async function demanded(row: ErrorRow, rpc: Rpc): Promise<EmbeddedOutcome[]> {
  // Faults cannot end a stream without a status. CANCELED substitutes for that, but behaves differently if it persists.
  const once = row.error === undefined || row.status === Code.Canceled;
  const times = once ? [1] : row.recovery === "none" ? [forGood] : [forGood, 1, 2];
  const outcomes: EmbeddedOutcome[] = [];
  for (const count of times) {
    const outcome = await withBroker("standalone", (world, broker) => {
      const message = row.words.replaceAll("…", "something");
      const code = row.status === 0 ? Code.Unknown : row.status;
      return runRow(
        row,
        rpc,
        { ...world, passes: count !== forGood },
        calling,
        () => void broker.fault({ rpc, code, message, times: count }),
      );
    });
    outcomes.push({ how: "on demand", ...outcome });
  }
  return outcomes;
}

const forGood = 1_000_000;

async function withBroker<T>(setup: Setup, work: (world: World, broker: EmbeddedBroker) => Promise<T>): Promise<T> {
  await using broker = await startBroker(options[setup] ?? {});
  const tokens = { all: "everything", nothing: "nothing" };
  const world: World = {
    urls: broker.urls,
    broker: "embedded",
    setup,
    options: setup === "secure" ? { token: tokens.all } : {},
    tokens,
    kept: { topic: "", subject: "" },
    admin: {
      unload: (topic) => broker.unloadTopic(topic),
      remove: (topic) =>
        Promise.reject(new Error(`cannot delete ${topic}: this setup does not support deleting topics`)),
    },
    read: async (topic) => embeddedArrivals(broker, topic),
  };
  return await work(world, broker);
}
