import { type AdvertisedAddress, nameIn } from "../cluster/address-resolver.ts";
import type { ClientState } from "../cluster/client-state.ts";
import { directTarget } from "../cluster/connection-pool.ts";
import type { ClusterOptions } from "../cluster/options.ts";
import type { Owner } from "../cluster/ownership.ts";
import { maxPartitions, partitionName } from "../cluster/topic-shape.ts";
import { printable } from "../lib/safe-text.ts";
import { unlessAborted } from "../lib/single-flight.ts";
import { timeLimit } from "../lib/time-limit.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { Codec } from "../schema/encode.ts";
import type { ResolvedProducerOptions } from "./options.ts";
import type { ProducerCache } from "./producer-state.ts";
import { type ProducerStateStore, partitionsTrustMs, type TopicProducersState } from "./producer-state.ts";
import { hashModulo } from "./routing.ts";
import type { BrokerProducer, TopicProducerState } from "./topic-producer.ts";

/** Without it everything works, if slower. */
const patienceMs = 500;
const longestValue = 2 ** 20;

/**
 * A key-value store that outlives a process or the isolate of a Worker, such as a Cloudflare `KVNamespace`. Both
 * functions may return a promise.
 */
export interface CacheStore {
  /** The value last stored under the key, if there is one. */
  get(key: string): string | null | undefined | Promise<string | null | undefined>;
  /** Stores a value. The client does not wait for the promise. */
  put(key: string, value: string): unknown;
}

/** What is needed of a client. */
type Options = Pick<ClusterOptions, "seeds" | "gateway">;
type KnownToClient = Pick<ClientState, "addressing" | "events">;

/** A producer, as it is kept. */
type Part = [seed: string, connectUrl: string, proxy: boolean, brokerUrl: string, producerId: string, sure: boolean];

/**
 * Keeps what is known of producers without a schema in a store of your own: the topic's owner, and the producer's id
 * there. A producer that is in the store needs no lookup and no CreateProducer: its first call is its first message.
 * Messages and tokens are never stored.
 *
 * Entries may be outdated or damaged: the first message finds out, and the entry is replaced. A store that fails raises
 * the warning `CACHE_FAILED`. One that does not answer delays `createProducer` by half a second. A program that can write to
 * the store can lead your messages to a broker of their own, as far as a broker could: keep it private.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: "https://broker.example:6650", cache: cacheIn(env.OWNERS) });
 * ```
 */
export function cacheIn(store: CacheStore): ProducerCache {
  if (typeof store?.get !== "function" || typeof store.put !== "function") {
    throw new TypeError(`what cacheIn() is given must have the functions "get" and "put"`);
  }
  return { open: (options: Options, clientState: KnownToClient) => createStateStore(store, options, clientState) };
}

// Of producers with a schema it was decided when they were created which version their messages are marked with: that is not to be what was
// true last month.
function createStateStore(
  store: CacheStore,
  { seeds, gateway }: Options,
  { addressing, events }: KnownToClient,
): ProducerStateStore {
  const complain = (what: string, error: unknown) =>
    events.warn("CACHE_FAILED", `the cache failed to ${what}: ${printable(errorText(error), 200)}`);

  /** Names are short in many a cache, and whose they are is told by the value. */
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

  /** Writes again when all are known anew of which some were lost. */
  function follow(key: string, identity: string, saved: TopicProducersState): void {
    for (const state of saved.producers) {
      state.changed = () => {
        if (saved.producers.every(({ current }) => current)) {
          write(key, identity, saved);
        }
      };
    }
  }

  /** Throws for what cannot be. */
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
    // Who wrote so may have taken a reliable topic for a non-reliable one, since 0.17 takes both producers: the next CreateProducer finds out.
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
      throw new TypeError("no producer");
    }
    const owner = ownerOf(topic, { connectUrl, proxy: proxy === true, brokerUrl }, seed);
    const address = { topic, producerName, producerId, brokerUrl: owner.brokerUrl, schema: undefined };
    return { owner, producerId, address, codec, dispatchIsSure: dispatchIsSure === true };
  }

  /** By the rules of a lookup's answer that comes now: throws where it leads to where it may not. */
  function ownerOf(topic: string, told: AdvertisedAddress, seed: string): Owner {
    // Who may have said so, and is to be believed the least.
    const asked = directTarget(seed || (seeds.find((url) => url.startsWith("https:")) ?? (seeds[0] as string)));
    if (!seeds.includes(asked.url)) {
      throw new TypeError("no seed");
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
          complain("get", limit.isOver() ? `nothing within ${patienceMs} ms` : error);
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
        // Rubbish, or an address that may not be gone to: as if there were nothing.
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
