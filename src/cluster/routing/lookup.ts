import {
  TopicLookupResponse_LookupType as LookupType,
  topicLookup,
  topicPartitions,
} from "../../../gen/danube/danube_api_wire.ts";
import type { EventLog } from "../../events.ts";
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
  /** Whether this client has just created the topic. The lookup then does not wait for the owner to load the topic. */
  isJustCreated?(topic: string): boolean;
}

export interface Lookups {
  readonly lookup: Lookup;
  /** Polls the other brokers until one takes over from an unresponsive owner; see owner-poll.ts. */
  waitForNewOwner(owner: Owner, signal: AbortSignal): Promise<Owner | undefined>;
}

export function createLookups(options: LookupOptions): Lookups {
  const { seeds, brokers, events, attemptTimeoutMs } = options;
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

  function createContext(topic: string, signal: AbortSignal): LookupContext {
    return {
      topic,
      isJustCreated: options.isJustCreated?.(topic) ?? false,
      signal,
      seeds: seeds.urls,
      query: (target, name = topic) => query(target, name, signal),
      listTopics: (target, prefix) => listTopics(target, prefix, signal),
      brokers: () => [
        ...new Map(
          [...seeds.urls.map(directTarget), ...addressing.knownTargets()].map((target) => [targetKey(target), target]),
        ).values(),
      ],
      mayBeUnroutable: ({ target: { url }, brokerUrl }) =>
        !seeds.urls.includes(url) && !wasReachable(url) && !wasReachable(brokerUrl),
      hasMapBrokerUrl: options.mapBrokerUrl !== undefined,
      warn: events.warn,
    };
  }

  return {
    async lookup(topic, signal) {
      const response = await seeds.query((url) => query(intern(directTarget(url)), topic, signal));
      return toOwner(
        topic,
        response.type === "redirect" ? await followRedirects(createContext(topic, signal), response) : response,
      );
    },
    async waitForNewOwner(previousOwner, signal) {
      const response = await waitForNewOwner(createContext(previousOwner.topic, signal), previousOwner, signal);
      return response && toOwner(previousOwner.topic, response);
    },
  };
}
