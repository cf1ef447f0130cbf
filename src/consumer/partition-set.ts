import type { Cluster } from "../cluster/cluster.ts";
import { findShape } from "../cluster/topics/find-layout.ts";
import type { TopicShape } from "../cluster/topics/partition-layout.ts";
import { DanubeError } from "../errors.ts";
import { EndSignal } from "../lib/abort.ts";
import { withDetails } from "../lib/error-details.ts";
import type { KeyedLock } from "../lib/keyed-lock.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import type { Producers } from "../producer/create-producer.ts";
import { createWithIntent } from "../producer/setup/intents.ts";
import type { CallFailure } from "../transport/call-failure.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";
import { isBlocked, type Outage, type PartitionConsumer } from "./partition/ports.ts";
import { setStartPosition, startAtBeginning } from "./provisioning/start-position.ts";
import type { TemporarySubscription } from "./provisioning/temporary-subscription.ts";

/** How often a subscription checks whether its missing topic exists. */
const missingPollMs = 500;
/** How often a subscription checks for added partitions. */
const partitionsPollMs = 60_000;
/**
 * How long a topic must be reported missing before the client treats it as missing. A broker that has just started may
 * not know its topics yet.
 */
const sureAfterMs = 1_000;
/**
 * The fraction of the timeout allowed for topic creation. The value is below 1 so that the caller receives the creation
 * error instead of a generic timeout.
 */
const createShare = 0.95;
/**
 * Maximum number of concurrent topic creations. With 1,000 concurrent creations, a three-broker cluster leaves some
 * topics unassigned.
 */
const maxCreations = 20;
let creations = 0;

/** The consumers' view of the subscription. */
interface TopicHost {
  readonly context: { cluster: Cluster; producers: Producers; lock: KeyedLock };
  readonly options: ResolvedSubscribeOptions;
  readonly temporary: TemporarySubscription | undefined;
  consumerOf(partition: number | undefined): PartitionConsumer;
}

/** The consumers of a topic: one for a non-partitioned topic, or one per selected partition. */
export class TopicConsumers {
  /** Ends the polling for added partitions and for a missing topic. */
  readonly following: EndSignal = new EndSignal();
  readonly #host: TopicHost;
  #consumers: { partition: number | undefined; consumer: PartitionConsumer; isAdding?: boolean }[] = [];
  #state: "opening" | "open" | "restoring" = "opening";
  #isBrokerLost = false;
  /** The added partitions that could not be opened so far, by name. */
  #unopened: Map<string, Outage> | undefined;

  constructor(host: TopicHost) {
    this.#host = host;
  }

  /** Resolves when all streams are open. Waits for the topic if it does not exist. */
  async open(signal: AbortSignal): Promise<void> {
    const shape = await this.#existing(signal);
    await Promise.all(this.#add(shape).map((consumer) => this.#open(consumer, signal)));
    this.#state = "open";
    if (shape.kind === "partitioned" && !Array.isArray(this.#host.options.partitions)) {
      void this.following.during((signal) => this.#follow(signal));
    }
  }

  /**
   * Called when a consumer cannot reconnect. Recreates the topic if it was lost in a broker failure, or waits for it to
   * reappear if it was deleted.
   */
  async restore({ cause }: DanubeError): Promise<void> {
    const { kind } = (cause ?? {}) as Partial<CallFailure>;
    if (kind === "unreachable" || kind === "lost") {
      this.#isBrokerLost = true;
    } else if (this.#state === "open" && !this.following.isOver) {
      this.#state = "restoring";
      await this.following.during((signal) => this.#existing(signal)).catch(() => {});
      this.#state = "open";
      this.#isBrokerLost = false;
    }
  }

  all(): PartitionConsumer[] {
    return this.#consumers.map(({ consumer }) => consumer);
  }

  /** Like `all`, without the added partitions that are being opened. */
  opened(): PartitionConsumer[] {
    return this.#consumers.flatMap(({ consumer, isAdding }) => (isAdding ? [] : consumer));
  }

  /** Returns the outages by partition name. A blocked subscription is omitted, because it reports a suspicion. */
  outages(): Map<string, Outage> {
    const outages = new Map(this.#unopened);
    for (const { consumer } of this.#consumers) {
      const outage = consumer.outage();
      if (outage && !isBlocked(consumer)) {
        const { topic } = consumer.status();
        outages.set(topic, { ...outage, since: outages.get(topic)?.since ?? outage.since });
      }
    }
    return outages;
  }

  async each(work: (consumer: PartitionConsumer) => Promise<void>): Promise<void> {
    await Promise.all(this.all().map(work));
  }

  close(): Promise<void> {
    this.following.end();
    return this.each((consumer) => consumer.close());
  }

  async #open(consumer: PartitionConsumer, signal: AbortSignal): Promise<void> {
    const { context, options, temporary } = this.#host;
    const { topic } = consumer.status();
    await temporary?.claim(topic, signal);
    await setStartPosition(context.cluster, options, topic, signal);
    await consumer.open(signal);
  }

  async #openAdded(consumer: PartitionConsumer, signal: AbortSignal): Promise<void> {
    const { context, options, temporary } = this.#host;
    const { topic } = consumer.status();
    const onFailure = (error: DanubeError) => {
      this.#unopened ??= new Map();
      this.#unopened.set(topic, { since: this.#unopened.get(topic)?.since ?? now(), error });
    };
    try {
      await startAtBeginning(context.cluster, options.subscription, topic, signal, onFailure);
      await consumer.open(signal);
    } catch (error) {
      onFailure(error as DanubeError);
      throw error;
    }
    this.#unopened?.delete(topic);
    temporary?.claimAdded(topic);
    this.#consumers = this.#consumers.map((one) => (one.consumer === consumer ? { ...one, isAdding: false } : one));
  }

  async #follow(signal: AbortSignal): Promise<void> {
    // A partition that cannot be opened is retried on the next poll.
    const open = (added: PartitionConsumer) =>
      this.#openAdded(added, signal).catch(async () => {
        await added.close();
        this.#consumers = this.#consumers.filter(({ consumer }) => consumer !== added);
      });
    for (await sleep(partitionsPollMs, signal); !signal.aborted; await sleep(partitionsPollMs, signal)) {
      await findShape(this.#host.context.cluster, this.#host.options.topic, signal)
        .then((shape) => Promise.all(shape.kind === "none" ? [] : this.#add(shape).map(open)))
        .catch(() => {});
    }
  }

  /** Resolves with the topic's partition layout once the topic exists. */
  async #existing(signal: AbortSignal): Promise<TopicShape> {
    const { cluster, producers, lock } = this.#host.context;
    const { topic, subscription, create, createTimeoutMs } = this.#host.options;
    let hasWarned = false;
    function warn(words: string): void {
      if (!hasWarned) {
        hasWarned = true;
        cluster.events.warn("TOPIC_MISSING", `${topic} ${words}`, { options: ["create"] });
      }
    }
    const isFirst = this.#state === "opening";
    let missingSince: number | undefined;
    do {
      const shape = await findShape(cluster, topic, signal).catch((error: DanubeError) => {
        // If the deadline interrupts a poll, report the result of the previous poll: the topic is missing.
        if (missingSince === undefined || !signal.aborted || error.retryable) {
          throw error;
        }
      });
      if (!shape) {
        break;
      }
      if (shape.kind !== "none") {
        return shape;
      }
      missingSince ??= now();
      const isSure = now() - missingSince >= sureAfterMs;
      if (create && (isFirst || (isSure && this.#isBrokerLost))) {
        if (!isFirst) {
          warn("and its messages were lost in a broker restart; recreating the topic");
        }
        const { intent, ...wanted } = { ...create, topic };
        const options = { ...wanted, signal, createTimeoutMs: Math.ceil(createShare * createTimeoutMs) };
        await lock(`create ${creations++ % maxCreations}`, signal, async () =>
          intent ? createWithIntent(cluster, { ...wanted, intent }, signal) : producers.createTopic(options),
        );
        continue;
      }
      if (isSure && isFirst) {
        warn(`does not exist; waiting up to ${createTimeoutMs / 1_000} s for it (use "create" to create it)`);
      } else if (isSure) {
        warn(`was deleted; subscription ${subscription} is waiting for it to be recreated`);
      }
      await sleep(missingPollMs, signal);
    } while (!signal.aborted);
    const fix = create ? "" : '; use "create" to create it';
    throw withDetails(new DanubeError("TOPIC_NOT_FOUND", `${topic} does not exist${fix}`), {
      options: ["create"],
    });
  }

  /** Creates and returns a consumer for each selected partition that does not have one yet. */
  #add(shape: TopicShape): PartitionConsumer[] {
    const known = new Set(this.#consumers.map(({ partition }) => partition));
    const isAdding = this.#state !== "opening";
    const added = wantedOf(shape, this.#host.options)
      .filter((partition) => !known.has(partition))
      .map((partition) => ({ partition, consumer: this.#host.consumerOf(partition), isAdding }));
    this.#consumers = this.#consumers.concat(added);
    return added.map(({ consumer }) => consumer);
  }
}

/** Returns the selected partitions. Throws if a selected partition does not exist. */
function wantedOf(shape: TopicShape, { topic, partitions }: ResolvedSubscribeOptions): (number | undefined)[] {
  if (shape.kind !== "partitioned") {
    if (partitions) {
      throw new DanubeError("TOPIC_CONFLICT", `cannot select partitions: ${topic} is not partitioned`);
    }
    return [undefined];
  }
  const all = Array.from({ length: shape.partitions }, (_, index) => index);
  if (!partitions || "of" in partitions) {
    return all.filter((index) => !partitions || index % partitions.of === partitions.share);
  }
  const missing = partitions.find((index) => index >= shape.partitions);
  if (missing !== undefined) {
    const message = `partition ${missing} is out of range: ${topic} has ${shape.partitions} partitions`;
    throw new DanubeError("TOPIC_CONFLICT", message);
  }
  return all.filter((index) => partitions.includes(index));
}
