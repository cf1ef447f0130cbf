import type { EventLog } from "../events.ts";
import type { Backoff } from "../lib/backoff.ts";
import { createSweeper, type Sweeper } from "../lib/sweeper.ts";
import type { CreateTransport } from "../transport/broker-transport.ts";
import { apiKeyTokens } from "./api-key.ts";
import { type BrokerClient, createBrokerClient } from "./broker-client.ts";
import { type ClientState, createClientState } from "./client-state.ts";
import { createCredentials, type Tokens, tokensOf } from "./credentials.ts";
import { createLookup } from "./lookup.ts";
import type { ClusterOptions } from "./options.ts";
import { createOutageWatch, type OutageWatch } from "./outage-watch.ts";
import { createOwnership, type Ownership } from "./ownership.ts";
import type { Seeds } from "./seeds.ts";
import { createStallMonitor, type StallMonitor } from "./stall-monitor.ts";
import { createTopicCreations, type TopicCreations } from "./topic-creations.ts";
import { createShapeLookup, type TopicShape } from "./topic-shape.ts";

/** What a client knows of its cluster: the owners of topics, and the way to them. */
export interface Cluster {
  /** The brokers that are asked what any broker knows. */
  readonly seeds: Seeds;
  readonly outages: OutageWatch;
  readonly stalls: StallMonitor;
  readonly ownership: Ownership;
  /** How a topic exists, by the seeds' word. Rejects with `CallFailure`. */
  shape(topic: string, signal: AbortSignal): Promise<TopicShape>;
  readonly creations: TopicCreations;
  readonly brokers: BrokerClient;
  readonly events: EventLog;
  /** Tidies up after what is no longer used. */
  readonly sweeper: Sweeper;
  readonly backoff: Backoff;
  readonly attemptTimeoutMs: number;
  /** Closes all connections and stops its timers. Idempotent. */
  close(): void;
}

/** How often what is unused is looked for, in milliseconds. */
const sweepMs = 60_000;

/** Does no I/O. The requests of a Worker share `clientState`. `onConnect` is called before each new connection. */
export function createCluster(
  options: ClusterOptions,
  createTransport: CreateTransport,
  clientState: ClientState = createClientState(options),
  onConnect?: () => void,
): Cluster {
  const { tls, proxy, interceptors, backoff, attemptTimeoutMs, createTimeoutMs, sendTimeoutMs } = options;
  const { seeds, events, tokenState, addressing, tokenForm: form, creationState } = clientState;
  const sweeper = createSweeper(sweepMs);
  const brokers: BrokerClient = createBrokerClient({
    createTransport(url, transportOptions) {
      onConnect?.();
      return createTransport(url, transportOptions);
    },
    // What a dial waits for is told before the time of the calls is over.
    transportOptions: {
      tls,
      proxy,
      interceptors,
      onDoubt: () => outages.doubt(),
      patienceMs: 0.5 * Math.min(attemptTimeoutMs, createTimeoutMs, sendTimeoutMs),
    },
    credentials: createCredentials(tokens(), {
      ...options,
      form,
      tokenState,
    }),
    events,
    sweeper,
    // Where calls have less time than an attempt may take, none comes to tell that it was late.
    silentMs: attemptTimeoutMs,
  });
  const outages = createOutageWatch(seeds, brokers, events, options.sendTimeoutMs);
  function tokens(): Tokens | undefined {
    const { token, apiKey } = options;
    if (apiKey !== undefined) {
      // Asked for over the connections that they are for.
      return (abandoned) => apiKeyTokens(apiKey, { seeds, brokers, attemptTimeoutMs })(abandoned);
    }
    return token === undefined ? undefined : tokensOf(token);
  }
  const ownership = createOwnership(createLookup({ ...options, seeds, addressing, brokers, events }), events, sweeper);
  const shape = createShapeLookup({ ...options, seeds, brokers });
  const stalls = createStallMonitor(events);
  return {
    seeds,
    outages,
    stalls,
    ownership,
    shape,
    creations: createTopicCreations(creationState),
    brokers,
    events,
    sweeper,
    backoff,
    attemptTimeoutMs,
    close() {
      brokers.close();
      sweeper.close();
      stalls.close();
    },
  };
}
