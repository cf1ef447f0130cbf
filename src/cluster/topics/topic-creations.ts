import { setBounded } from "../../lib/bounded-collections.ts";
import { createKeyedLock, type KeyedLock } from "../../lib/keyed-lock.ts";
import { now } from "../../lib/time.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { classify } from "../errors/error-table.ts";
import { withoutPartition } from "../names/topic-name.ts";

/** Whether a cluster has responded that the call has created the topic, which must now be looked up again. */
export function hasCreatedTopic(reason: unknown): boolean {
  return reason instanceof CallFailure && /metadata was created/i.test(reason.message);
}

/** The topics and subscriptions that a client is creating. */
export interface TopicCreations {
  /**
   * Held during a Subscribe, under the key `${topic} ${subscription}`, because overlapping first Subscribe calls replace
   * each other's subscription. A topic's creation holds it under the topic's name.
   */
  readonly lock: KeyedLock;
  /** The number of creations that the client has queued; see provisioning/ensure-topic.ts. */
  queued: number;
  /** Marks a key of `lock` as taken for the other requests of a Worker, until the returned function is called. */
  hold(key: string): () => void;
  isHeld(key: string): boolean;
  /** The options of the pending `subscribe` calls. */
  readonly subscribing: Set<{ readonly topic: string }>;
  /**
   * Records that a request to create a topic or partition is being sent. Its response may never arrive, so it counts as
   * created unless the returned function receives a rejection.
   */
  markRequested(name: string): (reason: unknown) => void;
  /** Records that a call outside of any setup has created the topic or partition `name`. The next setup finishes it. */
  markCreated(plan: TopicPlan, name: string): void;
  /**
   * Runs the setup of a topic, whose progress it shares with concurrent setups. If the setup fails, later setups
   * continue from that progress, until each of its subscriptions has been part of a successful one.
   */
  track<T>(plan: TopicPlan, setUp: (progress: SetupProgress) => Promise<T>): Promise<T>;
  /** Whether this client has created the topic, or one of its partitions, and has not finished its setup. */
  isUnfinished(topic: string): boolean;
  /** The partition count with which this client began to create an unfinished topic. */
  plannedPartitions(topic: string): number | undefined;
}

/** What the setup of a topic is to create. */
interface TopicPlan {
  readonly topic: string;
  readonly partitions?: number | undefined;
  readonly subscriptions?: readonly { readonly name: string }[] | undefined;
}

/** A live view of what the client's setups have done for a topic. */
export interface SetupProgress {
  /** The topic or partitions that this client has created. */
  readonly created: ReadonlySet<string>;
  /** Whether any of the setups lists a subscription. */
  readonly hasSubscriptions: boolean;
}

interface TopicSetup extends SetupProgress {
  readonly created: Set<string>;
  hasSubscriptions: boolean;
  /** The subscriptions that have not been part of a successful setup. */
  readonly owed: Set<string>;
  running: number;
  partitions?: number | undefined;
}

/** Holds only plain data, so that the requests of a Cloudflare Worker can share it. */
export interface CreationState {
  /** The setups that have started and not succeeded, by topic. */
  readonly setups: Map<string, TopicSetup>;
  /** Maps each key to the end of its hold, on the monotonic clock. */
  readonly holds: Map<string, number>;
}

export function createCreationState(): CreationState {
  return { setups: new Map(), holds: new Map() };
}

/** Bounds memory if the setups of ever new topics fail. */
const maxSetups = 10_000;
/** A Worker's request may end without releasing its hold. */
const maxHoldMs = 3_000;

export function createTopicCreations({ setups, holds }: CreationState): TopicCreations {
  function isUnfinished(topic: string): boolean {
    return Boolean(setups.get(topic)?.created.size);
  }

  function register({ topic, partitions, subscriptions = [] }: TopicPlan): TopicSetup {
    const setup = setups.get(topic) ?? { created: new Set(), hasSubscriptions: false, owed: new Set(), running: 0 };
    setBounded(setups, topic, setup, maxSetups);
    if (setup.created.size === 0) {
      setup.partitions = partitions;
    }
    for (const { name } of subscriptions) {
      setup.owed.add(name);
      setup.hasSubscriptions = true;
    }
    return setup;
  }

  return {
    lock: createKeyedLock(),
    queued: 0,
    hold(key) {
      const endsAt = now() + maxHoldMs;
      setBounded(holds, key, endsAt, maxSetups);
      // An expired hold may have a successor.
      return () => void (holds.get(key) === endsAt && holds.delete(key));
    },
    isHeld: (key) => now() < (holds.get(key) ?? Number.NEGATIVE_INFINITY),
    subscribing: new Set(),
    markRequested(name) {
      // A rejection says nothing about an earlier request.
      const affected = [name, withoutPartition(name)]
        .flatMap((topic) => setups.get(topic) ?? [])
        .filter(({ created }) => !created.has(name));
      for (const { created } of affected) {
        created.add(name);
      }
      return (reason) => {
        for (const { created } of isRejection(reason, name) ? affected : []) {
          created.delete(name);
        }
      };
    },
    markCreated: (plan, name) => void register(plan).created.add(name),
    async track(plan, setUp) {
      const setup = register(plan);
      let isFinished = false;
      setup.running++;
      try {
        const result = await setUp(setup);
        for (const { name } of plan.subscriptions ?? []) {
          setup.owed.delete(name);
        }
        isFinished = setup.owed.size === 0;
        return result;
      } finally {
        const isUnused = --setup.running === 0 && setup.created.size === 0;
        if ((isFinished || isUnused) && setups.get(plan.topic) === setup) {
          setups.delete(plan.topic);
        }
      }
    },
    isUnfinished,
    plannedPartitions: (topic) => (isUnfinished(topic) ? setups.get(topic)?.partitions : undefined),
  };
}

/** Whether a failed creation has left no new topic. One that lost to a concurrent creation has left one. */
function isRejection(reason: unknown, name: string): boolean {
  if (!(reason instanceof CallFailure)) {
    return false;
  }
  if (reason.kind !== "status") {
    return classify("SendMessage", reason, name).error.outcome === "not-sent";
  }
  return !isConcurrentCreation(reason, name) && classify("CreateProducer", reason, name).action !== "locate";
}

/** Whether another client has created the topic first. */
export function isConcurrentCreation(reason: unknown, name: string): boolean {
  return reason instanceof CallFailure && reason.message.includes(`'${name}' already exists`);
}
