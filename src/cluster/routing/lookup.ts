import { TopicLookupResponse_LookupType as LookupType, topicLookup } from "../../../gen/danube/danube_api_wire.ts";
import type { EventLog } from "../../events.ts";
import { now } from "../../lib/time.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import type { BrokerClient } from "../connections/broker-client.ts";
import { directTarget, type Target, targetKey } from "../connections/connection-pool.ts";
import {
  type AddressResolver,
  type AddressResolverOptions,
  advertisedNameOf,
  createAddressResolver,
} from "./address-resolver.ts";
import type { LookupContext, LookupResponse } from "./lookup-context.ts";
import { OwnerChanges } from "./owner-changes.ts";
import { waitForNewOwner } from "./owner-poll.ts";
import type { Lookup, Owner } from "./ownership.ts";
import { followRedirects } from "./redirects.ts";
import type { Seeds } from "./seed-selector.ts";

export interface LookupOptions extends Omit<AddressResolverOptions, "seeds"> {
  seeds: Seeds;
  brokers: BrokerClient;
  events: EventLog;
  attemptTimeoutMs: number;
  /** Converts advertised addresses into targets. Default: a new resolver. */
  addressing?: AddressResolver | undefined;
}

export interface Lookups {
  readonly lookup: Lookup;
  /** Whether the owner itself still claims its topic. Rejects like a lookup, so that a lost broker is noticed. */
  isServing(owner: Owner, signal: AbortSignal): Promise<boolean>;
  /** Polls the other brokers until one takes over from an unresponsive owner; see owner-poll.ts. */
  waitForNewOwner(owner: Owner, signal: AbortSignal): Promise<Owner | undefined>;
  /** Returns the longest time for which the broker can have owned its topic, judging by earlier lookups. */
  maxTenureMs(owner: Owner): number;
}

export function createLookups(options: LookupOptions): Lookups {
  const { seeds, brokers, events, attemptTimeoutMs } = options;
  const { addressing = createAddressResolver({ ...options, seeds: seeds.urls }) } = options;
  const { intern, targetOf, markReachable, wasReachable } = addressing;
  const changes = new OwnerChanges();

  async function query(queriedBroker: Target, topic: string, signal: AbortSignal): Promise<LookupResponse> {
    const callOptions = { timeoutMs: attemptTimeoutMs, signal };
    const queriedAt = now();
    try {
      const response = await brokers.unary(queriedBroker, topicLookup, { topic }, callOptions);
      const type = response.responseType === LookupType.Connect ? "connect" : "redirect";
      // A Connect response determines the target only if the broker is behind a proxy.
      const target = intern(targetOf(response, type, queriedBroker));
      const brokerUrl = advertisedNameOf(response, queriedBroker.url);
      markReachable(queriedBroker.url);
      if (type === "connect") {
        markReachable(brokerUrl);
      }
      changes.record(topic, brokerUrl, queriedAt);
      return { queriedBroker, type, target, brokerUrl };
    } catch (reason) {
      if (isStatusFailure(reason) && reason.status === Code.NotFound) {
        markReachable(queriedBroker.url);
        changes.record(topic, undefined, queriedAt);
        return { queriedBroker, type: "not-found", target: queriedBroker, brokerUrl: queriedBroker.url };
      }
      throw reason;
    }
  }

  function toOwner(topic: string, { type, target, brokerUrl }: LookupResponse): Owner {
    return { topic, target, brokerUrl, assigned: type !== "not-found", isAuthoritative: type === "connect" };
  }

  function knownBrokers(): Target[] {
    const targets = [...seeds.urls.map(directTarget), ...addressing.knownTargets()];
    return [...new Map(targets.map((target) => [targetKey(target), target])).values()];
  }

  function createContext(topic: string, signal: AbortSignal): LookupContext {
    return {
      topic,
      signal,
      seeds: seeds.urls,
      query: (target) => query(target, topic, signal),
      querySeeds: () => seeds.query((url) => query(intern(directTarget(url)), topic, signal)),
      brokers: knownBrokers,
      mayBeUnroutable: ({ target: { url }, brokerUrl }) =>
        !seeds.urls.includes(url) && !wasReachable(url) && !wasReachable(brokerUrl),
      hasMapBrokerUrl: options.mapBrokerUrl !== undefined,
      warn: events.warn,
    };
  }

  return {
    async lookup(topic, signal, onLoading) {
      const context = createContext(topic, signal);
      return toOwner(topic, await followRedirects(context, await context.querySeeds(), onLoading));
    },
    isServing: async ({ target, topic }, signal) => (await query(target, topic, signal)).type === "connect",
    maxTenureMs: ({ topic, brokerUrl }) => changes.maxTenureMs(topic, brokerUrl),
    async waitForNewOwner(previousOwner, signal) {
      const response = await waitForNewOwner(createContext(previousOwner.topic, signal), previousOwner, signal);
      return response && toOwner(previousOwner.topic, response);
    },
  };
}
