import type { Danube } from "../client/danube.ts";
import { brokerTopicName } from "../cluster/topics/partition-layout.ts";
import type { Message } from "../consumer/message.ts";
import type { Subscription } from "../consumer/subscription.ts";
import { setBounded } from "../lib/bounded-collections.ts";
import { now } from "../lib/time.ts";
import { destinationAttributes, maxSeries } from "./conventions.ts";
import type { Measurement, MetricSource } from "./metric-sources.ts";

/** Counts the pending sends for a topic. */
export interface Outbox {
  queued: number;
  inFlight: number;
  /** The broker to which the latest message was sent. */
  url?: string;
  /** Prevents the `ClientMetrics` from being garbage-collected while the outbox is in use. */
  readonly owner: ClientMetrics;
}

export class ClientMetrics implements MetricSource {
  readonly #status: Danube["status"];
  readonly #labelOf: (subscription: string) => string;
  readonly #outboxes = new Map<string, Outbox>();
  /** A 0 for each recent stall, because OpenTelemetry treats an unreported value as unchanged. */
  readonly #zeros = new Map<string, Measurement>();

  constructor({ status }: Danube, labelOf: (subscription: string) => string) {
    this.#labelOf = labelOf;
    this.#status = status;
  }

  /** Call this for each send, because an outbox without messages can be evicted. */
  outbox(topic: string): Outbox {
    let outbox = this.#outboxes.get(topic);
    if (!outbox) {
      this.#evictEmptyOutboxes();
      outbox = { queued: 0, inFlight: 0, owner: this };
      this.#outboxes.set(topic, outbox);
    }
    return outbox;
  }

  #evictEmptyOutboxes(): void {
    for (const [topic, { queued, inFlight }] of this.#outboxes) {
      if (this.#outboxes.size < maxSeries) {
        return;
      }
      if (queued + inFlight === 0) {
        this.#outboxes.delete(topic);
      }
    }
  }

  read(): Measurement[] {
    const { counters, stalls } = this.#status();
    const { retries, recoveries } = counters;
    const currentStalls = stalls.map(({ code, topic, subscription }): Measurement => {
      const destination = destinationAttributes({ topic, subscription: subscription && this.#labelOf(subscription) });
      return { name: "stalls", value: 1, attributes: { ...destination, "messaging.danube.stall.code": code } };
    });
    for (const { name, attributes } of currentStalls) {
      setBounded(this.#zeros, JSON.stringify([name, attributes]), { name, value: 0, attributes }, maxSeries);
    }
    const attributes = destinationAttributes({});
    return [
      { name: "retries", value: retries, attributes },
      { name: "recoveries", value: recoveries, attributes },
      ...currentStalls,
      ...this.#zeros.values(),
      ...[...this.#outboxes].flatMap(([topic, { queued, inFlight }]): Measurement[] => {
        const topicAttributes = destinationAttributes({ topic });
        return [
          { name: "queued", value: queued, attributes: topicAttributes },
          { name: "inFlight", value: inFlight, attributes: topicAttributes },
        ];
      }),
    ];
  }
}

/** How long broker URLs are cached. Topics rarely move, and reading the status for each message is too expensive. */
const urlCacheTtlMs = 1_000;

const states = ["attached", "standby", "recovering"] as const;

export class SubscriptionMetrics implements MetricSource {
  readonly #status: Subscription["status"];
  readonly #label: string;
  /** Number of redeliveries to the application. */
  redelivered = 0;
  /** Broker URLs, keyed by topic or partition name. */
  readonly #urls = new Map<string, string>();
  #urlsReadAt = Number.NEGATIVE_INFINITY;

  constructor({ status }: Pick<Subscription, "status">, label: string) {
    this.#status = status;
    this.#label = label;
  }

  /** Returns the URL of the broker that delivered the messages, or `undefined` if they came from different brokers. */
  urlOf(messages: readonly Pick<Message, "topic" | "partition">[]): string | undefined {
    if (now() - this.#urlsReadAt >= urlCacheTtlMs) {
      this.#urlsReadAt = now();
      for (const { topic, url } of this.#status().partitions) {
        if (url !== undefined) {
          this.#urls.set(topic, url);
        }
      }
    }
    const urls = messages.map(({ topic, partition }) => this.#urls.get(brokerTopicName(topic, partition)));
    return urls.every((url) => url === urls[0]) ? urls[0] : undefined;
  }

  read(): Measurement[] {
    const { topic, partitions, ...status } = this.#status();
    const attributes = destinationAttributes({ topic, subscription: this.#label });
    return [
      { name: "redelivered", value: this.redelivered, attributes },
      ...(["missed", "setAside", "deadLettered", "dropped", "duplicates"] as const).map(
        (name): Measurement => ({ name, value: status[name], attributes }),
      ),
      {
        name: "unacknowledged",
        value: partitions.reduce((sum, { unacknowledged }) => sum + unacknowledged, 0),
        attributes,
      },
      ...states.map(
        (state): Measurement => ({
          name: "partitions",
          value: partitions.filter((partition) => partition.state === state).length,
          attributes: { ...attributes, "messaging.danube.partition.state": state },
        }),
      ),
    ];
  }
}
