import { connect } from "@danube-messaging/client";
import { openReader, type ReadMessage, startBroker } from "@danube-messaging/client/testing";
import { freePort, startGrpcWebEnvoy } from "../../support/external-programs.ts";
import { realBrokers } from "../../support/real-brokers.ts";

/** The brokers that an example runs against: those in DANUBE_TEST_URL, or an embedded cluster. */
export interface Brokers {
  urls: readonly string[];
  close(): Promise<void>;
}

export async function startBrokers({ behindEnvoy = false }: { behindEnvoy?: boolean } = {}): Promise<Brokers> {
  if (realBrokers) {
    return { urls: realBrokers.urls, close: async () => {} };
  }
  if (!behindEnvoy) {
    return startBroker({ brokers: 3 });
  }
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const broker = await startBroker({ brokers: 3, connectUrl: url });
  const envoy = await startGrpcWebEnvoy(port, broker.urls, { everyCall: true });
  return {
    urls: [url],
    async close() {
      await envoy.end();
      await broker.close();
    },
  };
}

/** Reads the messages published to a topic from now on. `subscriptions` are those that the example lists. */
export async function readFrom(
  { urls }: Brokers,
  topic: string,
  subscriptions?: { name: string }[],
): Promise<AsyncDisposable & ArrivingMessages> {
  const brokers = [...urls];
  await using danube = connect({ brokers });
  await danube.createProducer({ topic, dispatch: "reliable", subscriptions, name: "before the example" });
  // Use a unique subscription, because an existing one would also deliver its backlog.
  const reader = await openReader({ brokers }, topic, { subscription: crypto.randomUUID() });
  return { take: reader.take, [Symbol.asyncDispose]: async () => reader.close() };
}

export interface ArrivingMessages {
  take(count: number): Promise<ReadMessage[]>;
}
