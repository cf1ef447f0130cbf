import { fullBuild } from "../../src/client/builds/full.ts";
import { connectWith } from "../../src/client/create-client.ts";
import type { Danube } from "../../src/client/danube.ts";
import type { Cluster } from "../../src/cluster/cluster.ts";
import type { Target } from "../../src/cluster/connections/connection-pool.ts";
import { Refusals } from "../../src/cluster/errors/refusals.ts";
import { RetryWatches } from "../../src/cluster/errors/retry-watches.ts";
import { createStallMonitor } from "../../src/cluster/health/stall-monitor.ts";
import { createOwnership, type Owner } from "../../src/cluster/routing/ownership.ts";
import { createSeeds } from "../../src/cluster/routing/seed-selector.ts";
import { createCreationState, createTopicCreations } from "../../src/cluster/topics/topic-creations.ts";
import { createEventLog, type DanubeEvent } from "../../src/events.ts";
import type { CallFailure } from "../../src/transport/call-failure.ts";
import { builtInFetch } from "../../src/transport/fetch/transport.ts";
import { nodeTransports } from "../../src/transport/tables/node.ts";
import { type ArrivedCall, brokerClient, respondingTransports } from "./scripted-brokers.ts";

/** Handles a call, given its request and the broker URL. */
// biome-ignore lint/suspicious/noExplicitAny: requests of every method come through here
export type Handler = (request: any, url: string) => unknown;

export interface ScriptedCluster {
  readonly cluster: Cluster;
  readonly events: DanubeEvent[];
  /** Keyed by method name, such as `sendMessage`. May be changed at any time. */
  readonly handlers: Record<string, Handler>;
  /** The result of topic lookups. */
  readonly placement: { url: string; assigned: boolean; failure: CallFailure | undefined };
  /** All calls in order, except the check for an old broker. */
  readonly calls: { method: string; request: Record<string, unknown>; target: Target; timeoutMs: number }[];
  /** The number of calls of a method. */
  count(method: string): number;
}

/** Creates a fake cluster layer for producers, without a network or real lookups. */
export function scriptedCluster(handlers: Record<string, Handler> = {}): ScriptedCluster {
  const events: DanubeEvent[] = [];
  const log = createEventLog((event) => events.push(event));
  const { handleRequest, ...script } = scriptOf(handlers);
  const { placement } = script;
  const brokers = brokerClient(handleRequest);
  const lookup = async (topic: string): Promise<Owner> => {
    if (placement.failure) {
      throw placement.failure;
    }
    const { url, assigned } = placement;
    return {
      topic,
      target: { url, behindProxy: undefined },
      brokerUrl: `${url}/self`,
      assigned,
      isAuthoritative: assigned,
    };
  };
  // Nothing is swept, unless a test does it.
  const sweeper = { add() {}, close() {} };
  const cluster: Cluster = {
    seeds: createSeeds(["http://a:1"]),
    tokenOutage: () => undefined,
    pendingRenewal: () => undefined,
    waitForNewOwner: async () => undefined,
    maxTenureMs: () => Number.POSITIVE_INFINITY,
    failovers: new Map(),
    currentRegistries: new Set(),
    refusals: new Refusals(),
    outages: { trackOperation: () => () => {}, probe() {}, isDown: () => false, close() {} },
    stalls: createStallMonitor(log),
    ownership: createOwnership(lookup, log, sweeper),
    queryLayout: async () => ({ kind: "none" }),
    topicCreations: createTopicCreations(createCreationState()),
    brokers,
    events: log,
    retries: new RetryWatches(),
    sweeper,
    backoff: () => 1,
    attemptTimeoutMs: 5_000,
    closed: new AbortController().signal,
    close() {},
  };
  return { ...script, cluster, events };
}

function scriptOf(handlers: Record<string, Handler>) {
  const calls: ScriptedCluster["calls"] = [];
  const placement: ScriptedCluster["placement"] = { url: "http://a:1", assigned: true, failure: undefined };
  let producers = 0n;
  const all: Record<string, Handler> = {
    createProducer: () => ({ producerId: ++producers }),
    sendMessage: () => ({}),
    healthCheck: () => ({ status: 0 }),
    ...handlers,
  };
  const handleRequest = ({ url, method, request, header, timeoutMs }: ArrivedCall) => {
    const name = `${method.charAt(0).toLowerCase()}${method.slice(1)}`;
    const target = { url, behindProxy: header.get("x-danube-broker-url") ?? undefined };
    if (name !== "closeConsumer" || (request as { consumerId: bigint }).consumerId !== 0n) {
      calls.push({ method: name, request: request as Record<string, unknown>, target, timeoutMs });
    }
    return all[name]?.(request, url);
  };
  return {
    handleRequest,
    handlers: all,
    placement,
    calls,
    count: (name: string) => calls.filter(({ method }) => method === name).length,
  };
}

/** Creates a complete client whose calls are served by `handlers`. */
export function scriptedClient(
  handlers: Record<string, Handler> = {},
): Omit<ScriptedCluster, "cluster"> & { danube: Danube } {
  const events: DanubeEvent[] = [];
  const { handleRequest, ...script } = scriptOf({
    topicPartitions: ({ topic }) => ({ partitions: [topic] }),
    ...handlers,
  });
  script.handlers["topicLookup"] = (_, requestUrl) => {
    const { url, failure } = script.placement;
    return failure
      ? Promise.reject(failure)
      : { responseType: url === requestUrl ? 1 : 0, connectUrl: url, brokerUrl: url };
  };
  const auto = { ...builtInFetch, create: respondingTransports(handleRequest) };
  const options = {
    brokers: "http://a:1",
    maxMessageBytes: 10_000,
    onEvent: (event: DanubeEvent) => events.push(event),
  };
  return { ...script, events, danube: connectWith(options, fullBuild({ ...nodeTransports, auto })) };
}
