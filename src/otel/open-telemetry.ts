import type { Danube } from "../client/danube.ts";
import type { Telemetry } from "../client/telemetry.ts";
import type { Message } from "../consumer/message.ts";
import type { Subscription } from "../consumer/subscription.ts";
import type { OpenTelemetryApi } from "./api.ts";
import { ClientReadings, SubscriptionReadings } from "./metric-readings.ts";
import { createOperations, type Operation } from "./operations.ts";
import { instrumentProducer } from "./producer.ts";
import { Sending } from "./send-tracker.ts";
import { type Source, sourcesOf } from "./sources.ts";
import { instrumentSubscription, type Process } from "./subscription.ts";

/** The OpenTelemetry integration returned by {@link openTelemetry}. Pass it as the `telemetry` option of `connect`. */
export interface OpenTelemetry<Context> extends Telemetry {
  /**
   * Returns the trace context of a message. After the message has been delivered to the application, this is the
   * context of its processing span. Before delivery, it is the context in which the message was sent.
   *
   * The context is already active in `run` handlers and `for await` loops. To activate it elsewhere, pass it to
   * `api.context.with`.
   *
   * @example
   * ```ts
   * const telemetry = openTelemetry(api);
   * // For a message received by a client that uses this telemetry:
   * api.context.with(telemetry.contextOf(message), () => console.log(message.text()));
   * ```
   */
  contextOf(message: Pick<Message<unknown>, "attributes">): Context;
}

/**
 * Creates an integration that reports a client's traces and metrics to OpenTelemetry.
 *
 * @param api The `@opentelemetry/api` module, imported as a namespace.
 *
 * @example
 * ```ts
 * import * as api from "@opentelemetry/api";
 *
 * const danube = connect({ brokers: ["http://127.0.0.1:6650"], telemetry: openTelemetry(api) });
 * ```
 */
export function openTelemetry<Context>(api: OpenTelemetryApi<Context>): OpenTelemetry<Context> {
  const operations = createOperations(api);
  const sources = sourcesOf(api);
  // Keyed by the attributes object, which is unique to each message.
  const known = new WeakMap<object, { context: Context; id: string }>();

  const sentIn = (attributes: Readonly<Record<string, string>>) =>
    api.propagation.extract(api.ROOT_CONTEXT, attributes);

  function processOf(
    { topic, subscription, name }: Pick<Subscription, "topic" | "subscription" | "name">,
    readings: SubscriptionReadings,
  ): Process<Context> {
    const begin = operations({ type: "process", name: "process", topic, subscription });
    const receive = operations({ type: "receive", name: "receive", topic, subscription });
    return (given, around, waitedMs) => {
      const messages = Array.isArray(given) ? (given as readonly Message<unknown>[]) : [given as Message<unknown>];
      const one = Array.isArray(given) ? undefined : messages[0];
      const creations = messages.map(({ attributes }) => sentIn(attributes));
      // A single message continues the sender's trace, unless the application processes it inside another span.
      const isOfSender = one !== undefined && api.trace.getSpanContext(around) === undefined;
      const about = {
        url: readings.urlOf(messages),
        links: creations.map((context) => api.trace.getSpanContext(context)),
        partition: one?.partition,
        count: one ? undefined : messages.length,
        details: {
          "messaging.client.id": name,
          ...(one && { "messaging.message.id": one.id, "messaging.message.body.size": one.bytes.length }),
        },
      };
      if (waitedMs !== undefined) {
        receive({ ...about, parent: around, agoMs: waitedMs }).end();
      }
      // Retries do not count as new deliveries.
      const delivered = messages.filter(({ attempt }) => attempt === 1);
      // The producer's clock may be ahead of the local clock, so clamp each age to 0.
      const ages = delivered.map(({ publishedAt }) => Math.max(0, Date.now() - publishedAt.getTime()) / 1_000);
      const running = begin({
        ...about,
        delivered: delivered.length,
        ages,
        parent: isOfSender ? (creations[0] ?? around) : around,
      });
      for (const { attributes, attempt, id } of messages) {
        known.set(attributes, { context: running.context, id });
        readings.redelivered += attempt > 1 ? 1 : 0;
      }
      return running;
    };
  }

  // Acknowledgement operations, cached by topic and subscription.
  const settling = new Map<string, Operation<Context>>();

  function settle(topic: string, subscription: string): Operation<Context> {
    const key = `${topic} ${subscription}`;
    const begin = settling.get(key) ?? operations({ type: "settle", name: "ack", topic, subscription });
    settling.set(key, begin);
    return begin;
  }

  function instrument(danube: Danube): Danube {
    const client = new ClientReadings(danube);
    const open = new Set<Source>();

    /** Starts reporting a source's metrics. Client metrics start when the first producer or subscription is created. */
    function begin(source: Source): void {
      if (!open.has(source)) {
        open.add(source);
        sources.add(source);
      }
    }

    function end(source: Source): void {
      open.delete(source);
      sources.end(source);
    }

    async function close(options?: Parameters<Danube["close"]>[0]): Promise<void> {
      await danube.close(options);
      open.forEach(end);
    }

    return {
      ...danube,
      createProducer: (async (options: Parameters<Danube["createProducer"]>[0]) => {
        const producer = await danube.createProducer(options);
        begin(client);
        return instrumentProducer(
          producer,
          api,
          operations,
          client.outbox(producer.topic),
          options.deduplicate === true,
        );
      }) as Danube["createProducer"],
      async subscribe(options) {
        const subscription = await danube.subscribe(options);
        const readings = new SubscriptionReadings(subscription);
        begin(client);
        begin(readings);
        return instrumentSubscription(subscription, api, processOf(subscription, readings), () => end(readings));
      },
      close,
      [Symbol.asyncDispose]: () => close(),
    };
  }

  return {
    instrument,
    sending: (message) => Sending.of(message)?.onAttempt(message),
    acknowledging({ topic, partition, subscription, url, attributes }) {
      const { context: parent = sentIn(attributes), id } = known.get(attributes) ?? {};
      const running = settle(
        topic,
        subscription,
      )({ parent, links: [], partition, url, details: id ? { "messaging.message.id": id } : {} });
      return (error) => running.end({ error });
    },
    contextOf: ({ attributes }) => known.get(attributes)?.context ?? sentIn(attributes),
  };
}
