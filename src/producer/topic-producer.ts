import {
  HealthCheckResponse_ClientStatus as ClientStatus,
  HealthCheckRequest_ClientType as ClientType,
  healthCheck,
} from "../../gen/danube/danube_api_wire.ts";
import { atOwner } from "../cluster/at-owner.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { judge, type Verdict } from "../cluster/error-table.ts";
import { findShape } from "../cluster/find-shape.ts";
import type { Owner } from "../cluster/ownership.ts";
import { partitionCount } from "../cluster/topic-shape.ts";
import { DanubeError, topicNotFound } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { type SingleFlight, singleFlight } from "../lib/single-flight.ts";
import { now } from "../lib/time.ts";
import type { Dispatch, ReliableDispatch } from "../protocol/dispatch.ts";
import type { Codec } from "../schema/encode.ts";
import type { Access } from "./access.ts";
import type { CreateProducerCall } from "./create-producer-call.ts";
import type { MessageAddress } from "./message-encoder.ts";
import { currentShape, type PrefetchedShape } from "./prefetch.ts";

/** A producer as it exists on the topic's owner. */
export interface BrokerProducer {
  readonly owner: Owner;
  readonly producerId: bigint;
  /** What goes into a message that is sent to it. */
  readonly address: MessageAddress;
  /** What makes the bytes that its topic's consumers read. */
  readonly codec: Codec;
  /** Whether the topic has the dispatch that was asked for, as far as its brokers tell. */
  readonly dispatchIsSure: boolean;
}

/** What is known of a producer on its owner, and no more than that: all requests of a Worker share it. */
export interface TopicProducerState {
  /** The producer there is, as far as is known. */
  current: BrokerProducer | undefined;
  /** The producer there is, or was last. */
  last: BrokerProducer | undefined;
  dispatch: Dispatch;
  /** Called when another producer has taken its place. */
  changed?: (() => void) | undefined;
}

export interface TopicProducerOptions {
  topic: string;
  name: string;
  /** `undefined`: the topic's own, whatever it is. */
  dispatch: Dispatch | undefined;
  /** What a topic that does not exist gets where `dispatch` is left open. Default `"non-reliable"`. */
  likely?: Dispatch | undefined;
  access: Access;
  /** For brokers that want it. */
  retention: ReliableDispatch | undefined;
  /** Not a partition: there may be partitions of its name. */
  plain: boolean;
  /** Only for a plain topic. */
  shape?: PrefetchedShape | undefined;
  mustExist?: boolean;
  /** What is known already. */
  state?: TopicProducerState | undefined;
}

/**
 * The producer of one topic (or partition) on its owner: created when first needed, created again after it was lost,
 * once for however many messages wait for it.
 */
export interface TopicProducer {
  /** The producer on the owner, if there is one as far as is known. */
  current(): BrokerProducer | undefined;
  /** The same, made if it has to be. Recovers until it is there, its failure is final, or `signal` ends the wait. */
  get(signal: AbortSignal): Promise<BrokerProducer>;
  /** `producer` turned out to be gone, or its owner to be another. */
  lost(producer: BrokerProducer, because: DanubeError): void;
  /** Whether the broker still knows the producer: the judge of failures whose text is unknown. */
  alive(producer: BrokerProducer, signal: AbortSignal): Promise<boolean>;
  /** The topic, or the partition. */
  readonly topic: string;
  /** The producer there is, or was last. There must have been one. */
  latest(): BrokerProducer;
  /** The latest failure on the way to the producer, while there is none. */
  trouble(): DanubeError | undefined;
  /** Milliseconds since 1970 at which it was lost, while there is trouble. */
  troubledSince(): number;
  dispatch(): Dispatch;
  readonly state: TopicProducerState;
  /** The producer is closed: the topic's owner is no longer needed. */
  leave(): void;
}

export function createTopicProducer(
  cluster: Cluster,
  createOnBroker: CreateProducerCall,
  options: TopicProducerOptions,
): TopicProducer {
  const { ownership, creations, brokers, events, attemptTimeoutMs } = cluster;
  const { topic, name, plain, likely } = options;
  const dispatch = options.dispatch ?? likely ?? "non-reliable";
  const state: TopicProducerState = options.state ?? { current: undefined, last: undefined, dispatch };
  const adopting = options.dispatch === undefined;
  // Only while there is no producer: programs may have thousands of them.
  let flight: SingleFlight<"attach", BrokerProducer> | undefined;
  let trouble: DanubeError | undefined;
  let troubledAt = 0;
  const troubledForMs = () => Math.round(now() - troubledAt);

  async function create(owner: Owner, signal: AbortSignal): Promise<BrokerProducer> {
    const wanted = {
      ...options,
      dispatch: state.dispatch,
      dispatchIsKnown: state.last?.dispatchIsSure ?? likely !== undefined,
      isNew: !owner.assigned,
    };
    const limits = { timeoutMs: attemptTimeoutMs, signal };
    const { producerId, mark, codec, dispatch } = await createOnBroker(owner.target, wanted, limits);
    if (dispatch && dispatch !== state.dispatch) {
      if (!adopting) {
        throw new DanubeError("DISPATCH_MISMATCH", dispatch);
      }
      state.dispatch = dispatch;
    }
    const confirmed = ownership.confirm(owner);
    creations.served(topic);
    const address = { topic, producerName: name, producerId, brokerUrl: confirmed.brokerUrl, schema: mark };
    return { owner: confirmed, producerId, address, codec, dispatchIsSure: dispatch !== undefined };
  }

  async function createOnOwner(owner: Owner, signal: AbortSignal): Promise<BrokerProducer> {
    try {
      if (options.mustExist && (await findShape(cluster, topic, signal)).kind === "none") {
        throw topicNotFound(topic);
      }
      if (plain && !state.last && !owner.certain) {
        await refusePartitions(signal);
      }
      return owner.assigned
        ? await create(owner, signal)
        : await creations.attempt(topic, () => create(owner, signal), signal);
    } catch (reason) {
      if (adopting && judge("CreateProducer", reason, topic).error.code === "DISPATCH_MISMATCH") {
        // The topic exists with the other strategy, and no strategy was asked for.
        state.dispatch = state.dispatch === "reliable" ? "non-reliable" : "reliable";
        return create(owner, signal);
      }
      throw reason;
    }
  }

  /** Brokers before 0.6.2 let a plain topic be made beside the partitions of its name. */
  async function refusePartitions(signal: AbortSignal): Promise<void> {
    const partitions = partitionCount(await currentShape(cluster, topic, options.shape, signal));
    if (partitions > 0) {
      throw new DanubeError("TOPIC_CONFLICT", `${topic} exists, with ${partitions} partitions`);
    }
  }

  async function attach(signal: AbortSignal): Promise<BrokerProducer> {
    const result = await atOwner(cluster, {
      topic,
      signal,
      call: (owner) => createOnOwner(owner, signal),
      judge: (reason, owner) =>
        explain(judge(owner ? "CreateProducer" : "TopicLookup", reason, topic), owner, state.dispatch),
      onRetry: noteTrouble,
    });
    if (trouble && state.last) {
      events.emit({ type: "recovered", topic, url: result.owner.target.url, tookMs: troubledForMs() });
    }
    trouble = undefined;
    flight = undefined;
    state.current = result;
    state.last = result;
    state.changed?.();
    return result;
  }

  function noteTrouble(error: DanubeError): void {
    if (!trouble) {
      troubledAt = now();
    }
    trouble = error;
  }

  if (state.last) {
    ownership.suppose(state.last.owner);
  }
  return {
    current: () => state.current,
    async get(signal) {
      try {
        if (state.current) {
          return state.current;
        }
        flight ??= singleFlight();
        return await flight("attach", attach, signal);
      } catch (reason) {
        throw signal.aborted && trouble ? trouble : reason;
      }
    },
    lost(which, because) {
      if (state.current === which) {
        state.current = undefined;
        noteTrouble(because);
        ownership.forget(which.owner, because);
      }
    },
    async alive({ owner, producerId }, signal) {
      const request = { client: ClientType.Producer, id: producerId };
      const limits = { timeoutMs: attemptTimeoutMs, signal };
      const answer = await brokers.unary(owner.target, healthCheck, request, limits);
      return answer.status === ClientStatus.OK;
    },
    topic,
    latest: () => state.last as BrokerProducer,
    trouble: () => trouble,
    troubledSince: () => Date.now() - troubledForMs(),
    dispatch: () => state.dispatch,
    state,
    leave: ownership.need(topic),
  };
}

/** What the broker's words mean for who asked, where they do not say it. */
function explain({ error, action }: Verdict, owner: Owner | undefined, asked: Dispatch): Verdict {
  let message: string | undefined;
  if (owner && error.code === "DISPATCH_MISMATCH") {
    const is = asked === "reliable" ? "non-reliable" : "reliable";
    message = `${owner.topic} is ${is}, and ${asked} was asked for; leave "dispatch" out to take the topic as it is`;
  } else if (owner?.assigned === false && /served by another broker/i.test(error.message)) {
    // It looks like one that is being moved; the difference is only time.
    message = `${owner.topic} exists, but no broker serves it`;
  }
  return {
    action,
    error: message
      ? withDetails(new DanubeError(error.code, message, { cause: error }), { options: ["dispatch"] })
      : error,
  };
}
