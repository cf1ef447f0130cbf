import type { Cluster } from "../../cluster/cluster.ts";
import { brokerTopicName } from "../../cluster/topics/partition-layout.ts";
import { writeTurnsOf } from "../../cluster/topics/write-turns.ts";
import { closedError, isDanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { LazyAbortController } from "../../lib/abort.ts";
import { briefFailureText } from "../../lib/failure-text.ts";
import { delay } from "../../lib/timers.ts";
import type { Producers } from "../../producer/create-producer.ts";
import type { ProducerOptions } from "../../producer/options.ts";
import { defaultRoute } from "../../producer/routing.ts";
import type { Producer } from "../../producer/types.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { type Delivery, publicId } from "../delivery.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";
import { ProducerPool } from "../producer-pool.ts";
import { nonReliableDeadLetterError } from "../provisioning/reliable-topics.ts";
import { deadLetterAttributes } from "./attributes.ts";
import {
  createPassThroughCodec,
  deadLetterSubscription,
  hasIntentSuffix,
  retainingSubscription,
} from "./letter-topic.ts";

/** Publishes a subscription's dead letters to one topic. */
export interface TopicPublisher {
  publish(delivery: Delivery, error: unknown, signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** The parts of a client that dead letters need. */
export interface PublishingClient {
  readonly cluster: Cluster;
  readonly producers: Producers;
}

const producerName = `danube-js-${deadLetterSubscription}`;
const reportIntervalMs = 60_000;

export function createTopicPublisher(
  client: PublishingClient,
  events: EventLog,
  { topic: sourceTopic, subscription, deadLetter, temporary }: ResolvedSubscribeOptions,
  topic: string,
): TopicPublisher {
  const isOfPolicy = deadLetter === undefined;
  const producers = new ProducerPool<Uint8Array>(["TOPIC_CONFLICT"]);
  const closing = new LazyAbortController();
  const inTurn = writeTurnsOf(client.cluster);
  const selectPartition = defaultRoute();
  let currentPartition = 0;
  let total = 0;
  let reportedCount = 1;
  let latestReason = "";
  let cancelReportTimer: (() => void) | undefined;

  async function createProducer(message: DeliveredMessage, signal: AbortSignal): Promise<Producer<Uint8Array>> {
    if (closing.isEnded) {
      throw closedError(`the subscription ${subscription}`);
    }
    const schema = createPassThroughCodec(message.schemaId, message.schemaVersion);
    const create = (settings?: Pick<ProducerOptions, "dispatch" | "subscriptions">) =>
      client.producers.create(
        { topic, name: producerName, schema, ...settings, route: () => currentPartition, signal },
        { purpose: "dead letters" },
      );
    const subscriptions = [retainingSubscription(isOfPolicy || hasIntentSuffix(topic))];
    const { producer } = await create({ subscriptions })
      .catch((error) =>
        // Without Consume, write as brokers do. A replay then creates the subscription.
        isOfPolicy && isDanubeError(error) && error.code === "PERMISSION_DENIED"
          ? create({ dispatch: "reliable", subscriptions: [] })
          : Promise.reject(error),
      )
      .catch((error) => {
        if (!isDanubeError(error) || error.code !== "DISPATCH_MISMATCH") {
          throw error;
        }
        // A temporary subscription may use a non-reliable topic, on which no subscription would retain anything.
        return temporary ? create() : Promise.reject(isOfPolicy ? error : nonReliableDeadLetterError(topic));
      });
    return producer;
  }

  /** Selects the partition in advance, because the message has to wait for that partition's turn. */
  function sendInTurn(
    { send, partitions }: Producer<Uint8Array>,
    { payload, routingKey: key }: DeliveredMessage,
    attributes: Record<string, string>,
    signal: AbortSignal,
  ): Promise<unknown> {
    const partition = partitions > 0 ? selectPartition({ key, attributes }, partitions) : undefined;
    const sendNow = () => {
      currentPartition = partition ?? 0;
      return send(payload, { attributes, controlAttributes: "keep", key, signal });
    };
    return inTurn(brokerTopicName(topic, partition), sendNow, signal);
  }

  function reportCount(): void {
    cancelReportTimer?.();
    cancelReportTimer = total > reportedCount && !closing.isEnded ? delay(reportCount, reportIntervalMs) : undefined;
    if (total > reportedCount) {
      const message = `${total - reportedCount} more message(s) from ${sourceTopic} were dead-lettered to ${topic}, the latest after ${latestReason} (${total} in total)`;
      events.warn("DEAD_LETTERED", message);
      reportedCount = total;
    }
  }

  return {
    async publish(delivery, error, signal) {
      const attributes = deadLetterAttributes(delivery, subscription, error);
      const { message } = delivery;
      const create = () => closing.withSignal((closeSignal) => createProducer(message, closeSignal));
      // One producer per schema version, so that each dead letter keeps the schema ID and version of its payload.
      await producers.use(`${message.schemaId} ${message.schemaVersion}`, create, signal, (producer) =>
        sendInTurn(producer, message, attributes, signal),
      );
      latestReason = briefFailureText(error);
      cancelReportTimer ??= delay(reportCount, reportIntervalMs);
      if (++total === 1) {
        const problem = `message ${publicId(delivery)} failed (${latestReason}) and was dead-lettered to ${topic}`;
        const hint = `its subscription "${deadLetterSubscription}" keeps the dead letters for "danube-js dead-letters replay", and reading it removes them`;
        events.warn("DEAD_LETTERED", `${problem}; ${hint}`);
      }
    },
    async close() {
      // The subscription has stopped waiting for its dead letters, so a setup that is still running is of no use.
      closing.end();
      await producers.close();
      reportCount();
    },
  };
}
