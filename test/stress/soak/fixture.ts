import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { type Relay, startRelay } from "../../support/relay.ts";
import type { BugTrigger } from "./bug-windows.ts";
import type { ReceivedMessage } from "./ledger.ts";

/** A cluster, its relays, and the faults that can be injected into both. */
export interface Fixture {
  /** One relay per broker, in broker order. */
  readonly relays: readonly Relay[];
  /** The relay URLs that clients connect to. */
  readonly urls: string[];
  /** Maps an advertised address to its relay. Pass it to `connect()`. */
  mapBrokerUrl(url: string): string;
  /** Kills a broker, like `kill -9`. Omitted if brokers cannot be restarted. */
  kill?(i: number): Promise<void>;
  restart?(i: number): Promise<void>;
  /** Number of times that a broker was killed or restarted. */
  crashCount?(): number;
  /** Suspends a broker's process with SIGSTOP, until `resume`. */
  stop?(i: number): void;
  resume?(i: number): void;
  /** Moves a reliable topic or partition to another broker. */
  unload(topic: string): Promise<void>;
  /** Maximum consumer lag, in messages, that the publishers allow. Default: unlimited. */
  readonly maxAhead?: number | undefined;
  /** The actions so far that trigger a known bug. Omitted for brokers without bugs. */
  readonly triggers?: readonly BugTrigger[];
  /** The embedded broker, for RPC fault injection. Omitted for real brokers. */
  readonly embedded?: EmbeddedBroker | undefined;
  /** Starts receiving messages from these topics, which must exist. */
  watch(topics: readonly string[]): Promise<TopicWatcher>;
  close(): Promise<void>;
}

/** A consumer of some topics. */
export interface TopicWatcher {
  /** The messages received so far. */
  received(): ReceivedMessage[];
  /**
   * Counts the messages in the brokers' logs, from the offsets of new messages that `publish` sends. Computed on
   * demand, because it requires extra consumers.
   */
  logged?(publish: () => void): Promise<number>;
  close(): Promise<void>;
}

/** Starts a relay for each broker, and maps broker addresses to the relays. */
export async function relaysTo(urls: readonly string[]): Promise<Pick<Fixture, "relays" | "urls" | "mapBrokerUrl">> {
  const relays = await Promise.all(urls.map((url) => startRelay(url)));
  const byBroker = new Map(urls.map((url, i) => [url, (relays[i] as Relay).url]));
  return {
    relays,
    urls: relays.map(({ url }) => url),
    mapBrokerUrl: (url) => byBroker.get(url) ?? url,
  };
}

/**
 * Three embedded brokers in this process. Every message that they accept counts as received. With `web`, every relay
 * leads to the gRPC-Web gateway.
 */
export async function createEmbeddedFixture(options: BrokerOptions = {}): Promise<Fixture> {
  const broker = await startBroker({ brokers: 3, failoverMs: 800, loadMs: 20, ...options });
  const relayed = await relaysTo(broker.urls.map((url) => broker.webUrl ?? url));
  let crashCount = 0;
  return {
    ...relayed,
    embedded: broker,
    kill: (i) => broker.kill(i).then(() => void crashCount++),
    restart: (i) => broker.restart(i).then(() => void crashCount++),
    crashCount: () => crashCount,
    unload: (topic) => broker.unloadTopic(topic),
    watch: async (topics) => ({
      received: () => topics.flatMap((topic) => broker.messages(topic).map(({ text }) => ({ topic, text }))),
      close: async () => {},
    }),
    async close() {
      await broker.close();
      await Promise.all(relayed.relays.map((relay) => relay.close()));
    },
  };
}
