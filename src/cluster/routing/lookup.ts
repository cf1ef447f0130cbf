import {
  TopicLookupResponse_LookupType as LookupType,
  topicLookup,
  topicPartitions,
} from "../../../gen/danube/danube_api_wire.ts";
import type { EventLog } from "../../events.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { sleep, sleepUnref } from "../../lib/timers.ts";
import { CallFailure } from "../../transport/call-failure.ts";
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
import { type NewTopics, settleMs } from "./new-topics.ts";
import { waitForNewOwner } from "./owner-poll.ts";
import type { Lookup, Owner, TopicHistory } from "./ownership.ts";
import { followRedirects } from "./redirects.ts";
import { warnOfSecondOwner } from "./second-owner.ts";
import type { Seeds } from "./seed-selector.ts";
import type { TopicWaits } from "./topic-waits.ts";

export interface LookupOptions extends Omit<AddressResolverOptions, "seeds"> {
  seeds: Seeds;
  brokers: BrokerClient;
  events: EventLog;
  attemptTimeoutMs: number;
  /** Converts advertised addresses into targets. Default: a new resolver. */
  addressing?: AddressResolver | undefined;
  newTopics: NewTopics;
  waits: TopicWaits;
  /** Ends the background checks. */
  closed: AbortSignal;
}

export interface Lookups {
  /** Waits until a new topic is loaded, but not until it has settled; see new-topics.ts. */
  readonly lookup: Lookup;
  /** Whether the owner itself still claims its topic. Rejects like a lookup, so that a lost broker is noticed. */
  isServing(owner: Owner, signal: AbortSignal): Promise<boolean>;
  /** Marks a topic as settled. If it was new, looks for a second owner in the background. */
  settleAndCheckOwners(topic: string): void;
  /** Polls the other brokers until one takes over from an unresponsive owner; see owner-poll.ts. */
  waitForNewOwner(owner: Owner, signal: AbortSignal): Promise<Owner | undefined>;
}

/** Short, because the check for a second owner keeps the process alive while a broker hangs. */
const ownerCheckTimeoutMs = 2_000;

export function createLookups(options: LookupOptions): Lookups {
  const { seeds, brokers, events, attemptTimeoutMs, newTopics, waits, closed } = options;
  const { addressing = createAddressResolver({ ...options, seeds: seeds.urls }) } = options;
  const { intern, targetOf, markReachable, wasReachable } = addressing;

  async function query(queriedBroker: Target, topic: string, signal: AbortSignal): Promise<LookupResponse> {
    const callOptions = { timeoutMs: attemptTimeoutMs, signal };
    try {
      const response = await brokers.unary(queriedBroker, topicLookup, { topic }, callOptions);
      const type = response.responseType === LookupType.Connect ? "connect" : "redirect";
      // A Connect response determines the target only if the broker is behind a proxy.
      const target = intern(targetOf(response, type, queriedBroker));
      const brokerUrl = advertisedNameOf(response, queriedBroker.url);
      markReachable(queriedBroker.url);
      if (type === "connect") {
        markReachable(brokerUrl);
      } else {
        newTopics.isCluster = true;
      }
      return { queriedBroker, type, target, brokerUrl };
    } catch (reason) {
      if (reason instanceof CallFailure && reason.kind === "status" && reason.status === Code.NotFound) {
        markReachable(queriedBroker.url);
        return { queriedBroker, type: "not-found", target: queriedBroker, brokerUrl: queriedBroker.url };
      }
      throw reason;
    }
  }

  /**
   * Lists the topic names that start with `prefix`. Brokers respond with this list if no topic has exactly that name.
   */
  async function listTopics(queriedBroker: Target, prefix: string, signal: AbortSignal): Promise<string[] | undefined> {
    const callOptions = { timeoutMs: attemptTimeoutMs, signal };
    return brokers.unary(queriedBroker, topicPartitions, { topic: prefix }, callOptions).then(
      ({ partitions }) => partitions,
      () => undefined,
    );
  }

  function toOwner(topic: string, { type, target, brokerUrl }: LookupResponse): Owner {
    return { topic, target, brokerUrl, assigned: type !== "not-found", isAuthoritative: type === "connect" };
  }

  function knownBrokers(): Target[] {
    const targets = [...seeds.urls.map(directTarget), ...addressing.knownTargets()];
    return [...new Map(targets.map((target) => [targetKey(target), target])).values()];
  }

  function createContext(topic: string, signal: AbortSignal, mayBeNew = false): LookupContext {
    return {
      topic,
      signal,
      seeds: seeds.urls,
      query: (target, name = topic) => query(target, name, signal),
      listTopics: (target, prefix) => listTopics(target, prefix, signal),
      brokers: knownBrokers,
      onUnloaded() {
        if (mayBeNew) {
          newTopics.suspect(topic);
        }
      },
      waitForLoad: (ms) => (newTopics.isUnsettled(topic) ? waits.until(topic, now() + ms, signal) : sleep(ms, signal)),
      mayBeUnroutable: ({ target: { url }, brokerUrl }) =>
        !seeds.urls.includes(url) && !wasReachable(url) && !wasReachable(brokerUrl),
      hasClaimedNewTopic: ({ brokerUrl }) => newTopics.isClaimedBy(topic, brokerUrl),
      hasMapBrokerUrl: options.mapBrokerUrl !== undefined,
      warn: events.warn,
    };
  }

  async function locate(topic: string, signal: AbortSignal, history: TopicHistory): Promise<LookupResponse> {
    const response = await seeds.query((url) => query(intern(directTarget(url)), topic, signal));
    if (response.type !== "redirect") {
      return response;
    }
    return followRedirects(createContext(topic, signal, !history.hadOwner), response).catch((reason) => {
      // The owner is down, so a later wait for the topic to load is a failover.
      history.hadOwner ||= !signal.aborted;
      throw reason;
    });
  }

  async function lookup(
    topic: string,
    signal: AbortSignal,
    history: TopicHistory = { hadOwner: false },
  ): Promise<Owner> {
    const startedAt = now();
    const owner = toOwner(topic, await locate(topic, signal, history));
    if (!owner.assigned) {
      if (!history.hadOwner) {
        newTopics.markMissing(topic);
      }
      return owner;
    }
    // Without a Connect, the lookup has already waited for longer than an assignment takes to settle.
    const settledAt = owner.isAuthoritative ? newTopics.markLoaded(topic, owner.brokerUrl) : startedAt;
    if (startedAt >= settledAt) {
      settleAndCheckOwners(topic);
    }
    return owner;
  }

  function settleAndCheckOwners(topic: string): void {
    if (newTopics.isUnsettled(topic) && knownBrokers().length > 1) {
      void checkOwners(topic);
    }
    newTopics.markSettled(topic);
  }

  async function checkOwners(topic: string): Promise<void> {
    if (!newTopics.isCluster) {
      // The client did not wait, so a second owner may still be loading the topic.
      await sleepUnref(settleMs, closed);
    }
    await warnOfSecondOwner({
      ...createContext(topic, closed),
      query(target) {
        const limit = timeLimit(ownerCheckTimeoutMs, closed);
        return query(target, topic, limit.signal).finally(limit.end);
      },
    });
  }

  return {
    lookup,
    isServing: async ({ target, topic }, signal) => (await query(target, topic, signal)).type === "connect",
    settleAndCheckOwners,
    async waitForNewOwner(previousOwner, signal) {
      const response = await waitForNewOwner(createContext(previousOwner.topic, signal), previousOwner, signal);
      return response && toOwner(previousOwner.topic, response);
    },
  };
}
