import type { ClientState } from "../../cluster/client-state.ts";
import { directTarget } from "../../cluster/connections/connection-pool.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import { type AdvertisedAddress, nameIn } from "../../cluster/routing/address-resolver.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { maxPartitions, partitionName } from "../../cluster/topics/partition-layout.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { printable } from "../../lib/safe-text.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { Codec } from "../../schema/encode.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { hashModulo } from "../routing.ts";
import type { BrokerProducer, TopicProducerState } from "../setup/registration.ts";
import {
  type ProducerCache,
  type ProducerStateStore,
  partitionsTrustMs,
  type TopicProducersState,
} from "./snapshot.ts";

/** Timeout for reading from the store. The timeout is short, because a cache miss only costs one broker lookup. */
const patienceMs = 500;
const longestValue = 2 ** 20;

/**
 * A key-value store for {@link cacheIn}, such as a Cloudflare `KVNamespace`. Its data should outlive the process or
 * Worker isolate. The `get` and `put` methods may be synchronous or return a promise.
 */
export interface CacheStore {
  /** Returns the value stored under the key. Returns `null` or `undefined` if the key does not exist. */
  get(key: string): string | null | undefined | Promise<string | null | undefined>;
  /** Stores a value. If this method returns a promise, the client does not wait for it. */
  put(key: string, value: string): unknown;
}

/** The parts of a client that the cache uses. */
type Options = Pick<ClusterOptions, "seeds" | "gateway">;
type KnownToClient = Pick<ClientState, "addressing" | "events">;

/** The serialized form of one producer in a cache entry. */
type Part = [seed: string, connectUrl: string, proxy: boolean, brokerUrl: string, producerId: string, sure: boolean];

/**
 * Creates a producer cache that is backed by a key-value store. The cache holds each producer's ID and broker address.
 * A later client can then send messages without first calling `TopicLookup` and `CreateProducer`. Producers with a
 * schema are not cached. Messages and tokens are never stored.
 *
 * The client replaces a stale or corrupt entry no later than the first send. If the store fails, the client emits the
 * `CACHE_FAILED` warning. An unresponsive store delays `createProducer` by 500 ms.
 *
 * Keep the store private. Anyone with write access can redirect messages to any address that a broker could advertise.
 *
 * @throws `TypeError` if `store` lacks a `get` or `put` method.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: "https://broker.example:6650", cache: cacheIn(env.OWNERS) });
 * ```
 */
export function cacheIn(store: CacheStore): ProducerCache {
  if (typeof store?.get !== "function" || typeof store.put !== "function") {
    throw new TypeError(`the store passed to cacheIn() must have "get" and "put" methods`);
  }
  return { open: (options: Options, clientState: KnownToClient) => createStateStore(store, options, clientState) };
}

// Producers with a schema are not cached, because their schema version is resolved at creation and could become stale.
function createStateStore(
  store: CacheStore,
  { seeds, gateway }: Options,
  { addressing, events }: KnownToClient,
): ProducerStateStore {
  const complain = (what: string, error: unknown) =>
    events.warn("CACHE_FAILED", `cache ${what}() failed: ${printable(errorText(error), 200)}`);

  /** Returns a producer's identity and its cache key. The identity is hashed in the key, as stores limit key length. */
  function identityOf({ topic, name, partitions, dispatch, access }: ResolvedProducerOptions) {
    const identity = JSON.stringify([seeds, gateway, topic, name, partitions, dispatch, access]);
    return { identity, key: `danube:1:${hashModulo(identity, 2 ** 48).toString(16)}:${topic.slice(0, 200)}` };
  }

  function partOf({ last }: TopicProducerState): Part {
    const { owner, producerId, dispatchIsSure } = last as BrokerProducer;
    const { target, brokerUrl } = owner;
    const { url, behindProxy, advertised } = target;
    const proxy = behindProxy !== undefined && !gateway;
    const seed = advertised === undefined ? url : "";
    return [seed, advertised ?? "", proxy, brokerUrl, String(producerId), dispatchIsSure];
  }

  function write(key: string, identity: string, { partitions, producers }: TopicProducersState): void {
    const dispatch = producers[0]?.dispatch;
    const value = JSON.stringify([identity, Date.now(), partitions, dispatch, producers.map(partOf)]);
    Promise.resolve()
      .then(() => store.put(key, value))
      .catch((error) => complain("put", error));
  }

  /** Rewrites the entry once all lost producers have been recreated. */
  function follow(key: string, identity: string, saved: TopicProducersState): void {
    for (const state of saved.producers) {
      state.changed = () => {
        if (saved.producers.every(({ current }) => current)) {
          write(key, identity, saved);
        }
      };
    }
  }

  /**
   * Parses a cache entry. Returns `undefined` if the entry is stale or does not match the producer options. Throws if
   * the entry is malformed.
   */
  function read(text: string, mine: string, options: ResolvedProducerOptions): TopicProducersState | undefined {
    const [identity, at, partitions, dispatch, parts] = JSON.parse(text) as [string, number, number, string, Part[]];
    const young = at <= Date.now() && Date.now() - at < partitionsTrustMs;
    const isRight =
      identity === mine &&
      Number.isInteger(partitions) &&
      partitions >= 0 &&
      partitions <= maxPartitions &&
      parts.length === Math.max(1, partitions) &&
      (partitions === options.partitions || (options.partitions === undefined && (partitions === 0 || young))) &&
      (dispatch === "reliable" || dispatch === "non-reliable") &&
      (options.dispatch ?? dispatch) === dispatch;
    if (!isRight) {
      return undefined;
    }
    // Danube 0.17 accepts non-reliable producers on reliable topics, so a stored "non-reliable" may be wrong. The next
    // CreateProducer verifies it.
    const canBeSure = dispatch === "reliable";
    const producers = parts.map((part, i): TopicProducerState => {
      const { topic, name, schema } = options;
      const attached =
        partitions > 0
          ? attachedOf(part, partitionName(topic, i), `${name}-${i}`, schema)
          : attachedOf(part, topic, name, schema);
      const producer = { ...attached, dispatchIsSure: canBeSure && attached.dispatchIsSure };
      return { current: producer, last: producer, dispatch };
    });
    return { partitions, producers };
  }

  function attachedOf(part: Part, topic: string, producerName: string, codec: Codec): BrokerProducer {
    const [seed, connectUrl, proxy, brokerUrl, id, dispatchIsSure] = part;
    const producerId = BigInt(id);
    if (
      ![seed, connectUrl, brokerUrl, id].every((word) => typeof word === "string") ||
      producerId !== BigInt.asUintN(64, producerId)
    ) {
      throw new TypeError("invalid producer in cache entry");
    }
    const owner = ownerOf(topic, { connectUrl, proxy: proxy === true, brokerUrl }, seed);
    const address = { topic, producerName, producerId, brokerUrl: owner.brokerUrl, schema: undefined };
    return { owner, producerId, address, codec, dispatchIsSure: dispatchIsSure === true };
  }

  /** Validates a cached address with the rules for lookup responses. Throws if the address is not allowed. */
  function ownerOf(topic: string, told: AdvertisedAddress, seed: string): Owner {
    // If the bootstrap broker that returned the address is unknown, assume an https broker, for which the redirect
    // rules are strictest.
    const asked = directTarget(seed || (seeds.find((url) => url.startsWith("https:")) ?? (seeds[0] as string)));
    if (!seeds.includes(asked.url)) {
      throw new TypeError("unknown bootstrap broker in cache entry");
    }
    const target = addressing.shared(addressing.targetOf(told, seed === "" ? "redirect" : "connect", asked));
    return { topic, target, brokerUrl: nameIn(told, target.url), assigned: true, certain: false };
  }

  return {
    async load(options, signal) {
      if (options.schema.subject !== undefined) {
        return undefined;
      }
      const { identity, key } = identityOf(options);
      const limit = timeLimit(patienceMs, signal);
      const asked = Promise.resolve().then(() => store.get(key));
      const text = await unlessAborted(asked, limit.signal).catch((error) => {
        if (!signal.aborted) {
          complain("get", limit.isOver() ? `timed out after ${patienceMs} ms` : error);
        }
      });
      limit.end();
      if (typeof text !== "string" || text.length > longestValue) {
        return undefined;
      }
      try {
        const saved = read(text, identity, options);
        if (saved) {
          follow(key, identity, saved);
        }
        return saved;
      } catch {
        // Treat a malformed entry or a disallowed address as a miss.
        return undefined;
      }
    },
    save(options, saved) {
      if (options.schema.subject === undefined) {
        const { identity, key } = identityOf(options);
        follow(key, identity, saved);
        write(key, identity, saved);
      }
    },
  };
}
