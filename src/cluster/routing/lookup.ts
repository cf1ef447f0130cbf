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
  createAddressResolver,
  nameIn,
} from "./address-resolver.ts";
import type { Answer, Inquiry } from "./lookup-context.ts";
import { untilNewOwner } from "./owner-poll.ts";
import type { Lookup, Owner } from "./ownership.ts";
import { follow } from "./redirects.ts";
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
  untilNewOwner(owner: Owner, signal: AbortSignal): Promise<Owner | undefined>;
}

export function createLookups(options: LookupOptions): Lookups {
  const { seeds, brokers, events, attemptTimeoutMs } = options;
  const { addressing = createAddressResolver({ ...options, seeds: seeds.urls }) } = options;
  const { shared, targetOf, markReachable, wasReachable } = addressing;

  async function ask(asked: Target, topic: string, signal: AbortSignal): Promise<Answer> {
    const call = { timeoutMs: attemptTimeoutMs, signal };
    try {
      const found = await brokers.unary(asked, topicLookup, { topic }, call);
      const type = found.responseType === LookupType.Connect ? "connect" : "redirect";
      // A Connect response determines the target only if the broker is behind a proxy.
      const target = shared(targetOf(found, type, asked));
      const brokerUrl = nameIn(found, asked.url);
      markReachable(asked.url);
      if (type === "connect") {
        markReachable(brokerUrl);
      }
      return { asked, type, target, brokerUrl };
    } catch (reason) {
      if (reason instanceof CallFailure && reason.kind === "status" && reason.status === Code.NotFound) {
        markReachable(asked.url);
        return { asked, type: "not-found", target: asked, brokerUrl: asked.url };
      }
      throw reason;
    }
  }

  /**
   * Lists the topic names that start with `prefix`. Brokers respond with this list if no topic has exactly that name.
   */
  async function namesFrom(asked: Target, prefix: string, signal: AbortSignal): Promise<string[] | undefined> {
    const call = { timeoutMs: attemptTimeoutMs, signal };
    return brokers.unary(asked, topicPartitions, { topic: prefix }, call).then(
      ({ partitions }) => partitions,
      () => undefined,
    );
  }

  function owner(topic: string, { type, target, brokerUrl }: Answer): Owner {
    return { topic, target, brokerUrl, assigned: type !== "not-found", certain: type === "connect" };
  }

  function inquiryOf(topic: string, signal: AbortSignal): Inquiry {
    return {
      topic,
      isJustCreated: options.isJustCreated?.(topic) ?? false,
      signal,
      seeds: seeds.urls,
      ask: (target, other = topic) => ask(target, other, signal),
      namesFrom: (target, prefix) => namesFrom(target, prefix, signal),
      brokers: () => [
        ...new Map(
          [...seeds.urls.map(directTarget), ...addressing.learned()].map((one) => [targetKey(one), one]),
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
      const response = await seeds.ask((url) => ask(shared(directTarget(url)), topic, signal));
      return owner(topic, response.type === "redirect" ? await follow(inquiryOf(topic, signal), response) : response);
    },
    async untilNewOwner(former, signal) {
      const response = await untilNewOwner(inquiryOf(former.topic, signal), former, signal);
      return response && owner(former.topic, response);
    },
  };
}
