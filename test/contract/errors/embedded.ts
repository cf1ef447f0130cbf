import { Code } from "@connectrpc/connect";
import { connectAdmin } from "@danube-messaging/client/admin";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { embeddedArrivals } from "./arrivals.ts";
import { prepareCall } from "./calls.ts";
import { type Fixture, runRow } from "./fixture.ts";
import { recordKey } from "./records.ts";
import { type ErrorRow, type Rpc, type Setup, setupsOf } from "./row.ts";
import type { Outcome } from "./verify.ts";

/** The setups that the embedded broker can emulate. The others depend on a real broker's files and processes. */
const options: Partial<Record<Setup, BrokerOptions>> = {
  standalone: {},
  cluster: { brokers: 3, loadMs: 20 },
  secure: { tokens: ["everything"] },
  "no-auto-create": { autoCreateTopics: false },
  policies: {
    maxProducersPerTopic: 1,
    maxSubscriptionsPerTopic: 3,
    maxConsumersPerTopic: 3,
    maxConsumersPerSubscription: 2,
    maxMessageSize: 1_000,
  },
};

/** One way to make the embedded broker return a row's response, on a broker of its own. */
export interface EmbeddedCase {
  name: string;
  run(): Promise<Outcome>;
  /** The record that the response must equal. An injected response has none. */
  record?: { setup: Setup; key: string };
}

/** Returns the cases of a row, for every RPC and setup. */
export function embeddedCases(row: ErrorRow): EmbeddedCase[] {
  const { provoke } = row;
  return row.rpcs.flatMap((rpc) => {
    if (!provoke || row.onDemand !== undefined) {
      return injectedCases(row, rpc);
    }
    return setupsOf(row)
      .filter((setup) => options[setup])
      .map((setup) => ({
        name: `${rpc}, ${setup}`,
        run: () => withBroker(setup, (fixture) => runRow(row, rpc, fixture, provoke)),
        record: { setup, key: recordKey(row, rpc) },
      }));
  });
}

/** Injects the response permanently and, if the client should retry, also once and twice. */
function injectedCases(row: ErrorRow, rpc: Rpc): EmbeddedCase[] {
  // Faults cannot end a stream without a status. CANCELED substitutes for that, but behaves differently if it persists.
  const failsOnce = row.error === undefined || row.status === Code.Canceled;
  const counts = failsOnce ? [1] : row.recovery === "none" ? [unlimitedTimes] : [unlimitedTimes, 1, 2];
  const message = row.message.replaceAll("…", "something");
  const code = row.status === 0 ? Code.Unknown : row.status;
  return counts.map((times) => ({
    name: `${rpc}, injected ${times === unlimitedTimes ? "permanently" : `${times} time(s)`}`,
    run: () =>
      withBroker("standalone", async (fixture, broker) => {
        const inject = () => void broker.fault({ rpc, code, message, times });
        return runRow(row, rpc, { ...fixture, passes: times !== unlimitedTimes }, prepareCall, inject);
      }),
  }));
}

const unlimitedTimes = 1_000_000;

async function withBroker<T>(setup: Setup, fn: (fixture: Fixture, broker: EmbeddedBroker) => Promise<T>): Promise<T> {
  await using broker = await startBroker(options[setup] ?? {});
  const tokens = { all: "everything", nothing: "nothing", revoked: "revoked" };
  const fixture: Fixture = {
    urls: broker.urls,
    broker: "embedded",
    setup,
    options: setup === "secure" ? { token: tokens.all } : {},
    tokens,
    persistent: { topic: "", subject: "" },
    admin: {
      unload: (topic) => broker.unloadTopic(topic),
      async remove(topic) {
        await using admin = connectAdmin(broker.adminUrl);
        await admin.topics.delete(topic);
      },
    },
    read: async (topic) => embeddedArrivals(broker, topic),
  };
  return await fn(fixture, broker);
}
