import { partitionName, withoutPartition } from "../../cluster/names/topic-name.ts";
import { findLayout } from "../../cluster/operations/find-layout.ts";
import { brokerTopicNames, listNames, partitionCount } from "../../cluster/topics/partition-layout.ts";
import type { ClientContext } from "../../context.ts";
import { DanubeError } from "../../errors.ts";
import { type SingleFlight, singleFlight } from "../../lib/single-flight.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { TopicSpec } from "../../provisioning/create-topic.ts";
import { ensureTopic } from "../../provisioning/ensure-topic.ts";
import { runUnattended } from "../../provisioning/unattended.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { firstRegistered, type TopicProducers } from "./partition-set.ts";
import type { Restorer, TopicAbsence, TopicProducer } from "./registration.ts";
import { topicSpecOf } from "./topic-spec.ts";

/** How long a missing topic must stay unchanged. Brokers delete partitions one by one, and unload them afterwards. */
const quietMs = 1_000;
/** The same during a slow deletion. A busy cluster takes seconds for each partition. */
const maxQuietMs = 8_000;
const pollMs = 250;

/** How a producer was set up. */
interface ProducerOrigin {
  readonly context: ClientContext;
  readonly options: ResolvedProducerOptions;
}

/** Makes a running producer repeat its setup if it finds that its topic was deleted, or lost with a broker's data. */
export function restoreWhenMissing(producers: TopicProducers, origin: ProducerOrigin): void {
  const restorer = new TopicRestorer(producers, origin);
  for (const producer of producers.all) {
    producer.restorer = restorer;
  }
}

/** Keeps its progress in the partitions' state, so that another request of a Worker can continue from there. */
class TopicRestorer implements Restorer {
  readonly #producers: TopicProducers;
  readonly #origin: ProducerOrigin;
  #singleFlight: SingleFlight<"restore", void> | undefined;
  /** Outlives the messages that wait for it, so that short timeouts cannot restart it forever. */
  #setup: Promise<void> | undefined;

  constructor(producers: TopicProducers, origin: ProducerOrigin) {
    this.#producers = producers;
    this.#origin = origin;
  }

  get needsSetup(): boolean {
    const { create } = this.#origin.options;
    return create !== false && (Boolean(create) || this.#producers.partitions > 0 || this.#subscriptions().length > 0);
  }

  warnOfRecreation(): void {
    const { context, options } = this.#origin;
    const isReliable = firstRegistered(this.#producers).dispatch() === "reliable";
    const message = describeRecreation(options.topic, isReliable, this.#subscriptions());
    context.cluster.events.warn("TOPIC_MISSING", message);
  }

  async restore(partition: TopicProducer, signal: AbortSignal, hasCreated = false): Promise<void> {
    const { context, options } = this.#origin;
    const { partitions, all } = this.#producers;
    if (hasCreated) {
      const plan = { topic: options.topic, partitions: partitions || undefined, subscriptions: options.subscriptions };
      context.cluster.topicCreations.markCreated(plan, partition.topic);
    } else if (partition.state.isRemoved && !partition.state.absence) {
      await this.#rejectIfRemoved(partition, signal);
    }
    const absence = partition.state.absence ?? { names: undefined, changedAt: now() };
    for (const producer of all) {
      producer.markMissing(absence);
    }
    this.#singleFlight ??= singleFlight();
    await this.#singleFlight("restore", (sharedSignal) => this.#setup ?? this.#restore(absence, sharedSignal), signal);
  }

  async #rejectIfRemoved(partition: TopicProducer, signal: AbortSignal): Promise<void> {
    const { topic } = this.#origin.options;
    const layout = await findLayout(this.#origin.context.cluster, topic, signal);
    const count = partitionCount(layout);
    if (layout.kind !== "none" && !brokerTopicNames(topic, count).includes(partition.topic)) {
      const problem = `${partition.topic} no longer exists: ${topic} was recreated with ${count || "no"} partitions`;
      throw new DanubeError("TOPIC_CONFLICT", `${problem}; create the producer again with the new layout`);
    }
  }

  async #restore(absence: TopicAbsence, signal: AbortSignal): Promise<void> {
    if (!absence.names) {
      this.warnOfRecreation();
    }
    await this.#waitUntilQuiet(absence, signal);
    signal.throwIfAborted();
    this.#setup = this.#repeatSetup().finally(() => (this.#setup = undefined));
    await this.#setup;
  }

  /** Waits until the topic's deletion, or another client's creation, has ended. */
  async #waitUntilQuiet(absence: TopicAbsence, signal: AbortSignal): Promise<void> {
    const { topic } = this.#origin.options;
    const { cluster } = this.#origin.context;
    for (;;) {
      const listed = await listNames(cluster, topic, signal);
      const names = listed.filter((name) => name === topic || withoutPartition(name) === topic).sort();
      if (names.join() !== absence.names?.join()) {
        absence.stepMs = absence.names ? now() - absence.changedAt : 0;
        absence.names = names;
        absence.changedAt = now();
      }
      if (now() - absence.changedAt >= quietMsOf(topic, names, absence.stepMs)) {
        return;
      }
      await sleep(pollMs, signal);
    }
  }

  async #repeatSetup(): Promise<void> {
    const { context, options } = this.#origin;
    const { partitions, all } = this.#producers;
    // A missing topic gets the layout and dispatch that it had. One that another client has created keeps its own.
    const spec: TopicSpec = {
      ...topicSpecOf(context, options),
      partitions: partitions || undefined,
      dispatch: firstRegistered(this.#producers).dispatch(),
    };
    const count = await runUnattended(context.cluster, spec, (signal) => ensureTopic(context.cluster, spec, signal));
    const names = new Set(brokerTopicNames(options.topic, count));
    for (const { topic, state } of all) {
      state.absence = undefined;
      state.isRemoved = !names.has(topic);
    }
  }

  #subscriptions(): readonly string[] {
    return this.#origin.options.subscriptions?.map(({ name }) => name) ?? [];
  }
}

function describeRecreation(topic: string, isReliable: boolean, subscriptions: readonly string[]): string {
  const advice = "stop producers before deleting a topic";
  if (!isReliable) {
    return `${topic} was deleted or lost; recreating it; its consumers miss the messages that are sent before they have subscribed again, so ${advice}`;
  }
  const problem = `${topic} was deleted or lost, together with its messages`;
  return subscriptions.length > 0
    ? `${problem}; restoring it with its subscriptions (${subscriptions.join(", ")}); messages that other clients send meanwhile may be lost, so ${advice}`
    : `${problem} and subscriptions; recreating it without subscriptions; each one misses the messages that are sent before it exists again, so list them in the producer, and ${advice}`;
}

/** Brokers delete the partitions in order, and remove each from the list before they delete its other metadata. */
function quietMsOf(topic: string, names: readonly string[], stepMs = 0): number {
  if (names.length === 0) {
    return Math.min(maxQuietMs, Math.max(quietMs, 2 * stepMs));
  }
  return names.includes(topic) || names.includes(partitionName(topic, 0)) ? quietMs : maxQuietMs;
}
