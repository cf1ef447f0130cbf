import type { EventLog } from "../events.ts";
import type { Backoff } from "../lib/backoff.ts";
import { createSweeper, type Sweeper } from "../lib/timers.ts";
import type { CreateTransport } from "../transport/broker-transport.ts";
import { apiKeyTokens } from "./auth/api-key.ts";
import { type Credentials, createCredentials, type Tokens, tokensOf } from "./auth/credentials.ts";
import { type ClientState, createClientState } from "./client-state.ts";
import { type BrokerClient, createBrokerClient } from "./connections/broker-client.ts";
import { createOutageWatch, type OutageWatch } from "./health/outage-monitor.ts";
import { createStallMonitor, type StallMonitor } from "./health/stall-monitor.ts";
import type { ClusterOptions } from "./options.ts";
import type { FailoverRecords } from "./routing/failovers.ts";
import { createLookups, type Lookups } from "./routing/lookup.ts";
import { createOwnership, type Ownership } from "./routing/ownership.ts";
import type { Seeds } from "./routing/seed-selector.ts";
import { createShapeLookup, type TopicShape } from "./topics/partition-layout.ts";
import { createTopicCreations, type TopicCreations } from "./topics/topic-creations.ts";

/** A client's view of its cluster: topic owners and the connections to them. */
export interface Cluster {
  /** The configured seed brokers. They receive all queries that do not require a specific broker. */
  readonly seeds: Seeds;
  readonly outages: OutageWatch;
  readonly tokenOutage: Credentials["outage"];
  readonly stalls: StallMonitor;
  readonly ownership: Ownership;
  readonly untilNewOwner: Lookups["untilNewOwner"];
  /** Queries the seeds for a topic's partition layout. Rejects with `CallFailure`. */
  shape(topic: string, signal: AbortSignal): Promise<TopicShape>;
  readonly creations: TopicCreations;
  readonly failovers: FailoverRecords;
  readonly brokers: BrokerClient;
  readonly events: EventLog;
  /** Periodically releases unused resources. */
  readonly sweeper: Sweeper;
  readonly backoff: Backoff;
  readonly attemptTimeoutMs: number;
  /** Aborted by `close`. Ends the work that deliberately outlasts its caller. */
  readonly closed: AbortSignal;
  /** Closes all connections and stops the cluster's timers. Idempotent. */
  close(): void;
}

/** Interval between sweeps for unused resources, in milliseconds. */
const sweepMs = 60_000;

/**
 * Creates a {@link Cluster} without performing I/O. The requests of a Cloudflare Worker share `clientState`.
 * `onConnect` is called before each new connection is opened.
 */
export function createCluster(
  options: ClusterOptions,
  createTransport: CreateTransport,
  clientState: ClientState = createClientState(options),
  onConnect?: () => void,
): Cluster {
  const { tls, proxy, interceptors, backoff, attemptTimeoutMs, createTimeoutMs, sendTimeoutMs } = options;
  const { seeds, events, tokenState, addressing, tokenForm: form, creationState } = clientState;
  const sweeper = createSweeper(sweepMs);
  const closed = new AbortController();
  const credentials = createCredentials(tokens(), { ...options, form, tokenState, closed: closed.signal });
  const brokers: BrokerClient = createBrokerClient({
    createTransport(url, transportOptions) {
      onConnect?.();
      return createTransport(url, transportOptions);
    },
    // `patienceMs` is shorter than the call timeouts, so that a stuck connection attempt reports its cause before the
    // call times out.
    transportOptions: {
      tls,
      proxy,
      interceptors,
      onDoubt: () => outages.doubt(),
      patienceMs: 0.5 * Math.min(attemptTimeoutMs, createTimeoutMs, sendTimeoutMs),
    },
    credentials,
    events,
    sweeper,
    // A call that is cancelled before the attempt timeout never reaches the deadline that reveals a dead connection, so
    // connections also track the total time without a response.
    silentMs: attemptTimeoutMs,
  });
  const outages = createOutageWatch(seeds, brokers, events, options.sendTimeoutMs);
  function tokens(): Tokens | undefined {
    const { token, apiKey } = options;
    if (apiKey !== undefined) {
      // Deferred because of a circular dependency: the token request uses `brokers`, which needs the tokens.
      return (abandoned) => apiKeyTokens(apiKey, { seeds, brokers, attemptTimeoutMs })(abandoned);
    }
    return token === undefined ? undefined : tokensOf(token);
  }
  const creations = createTopicCreations(creationState);
  const { lookup, untilNewOwner } = createLookups({
    ...options,
    seeds,
    addressing,
    brokers,
    events,
    isJustCreated: creations.isRecent,
  });
  const ownership = createOwnership(lookup, events, sweeper);
  const shape = createShapeLookup({ ...options, seeds, brokers });
  const stalls = createStallMonitor(events);
  return {
    seeds,
    outages,
    tokenOutage: credentials.outage,
    stalls,
    ownership,
    untilNewOwner,
    shape,
    creations,
    failovers: clientState.failovers,
    brokers,
    events,
    sweeper,
    backoff,
    attemptTimeoutMs,
    closed: closed.signal,
    close() {
      closed.abort();
      brokers.close();
      sweeper.close();
      stalls.close();
      outages.close();
    },
  };
}
