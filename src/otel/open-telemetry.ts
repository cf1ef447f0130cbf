import type { Danube } from "../client/danube.ts";
import { clientSignatures } from "../client/signatures.ts";
import type { InstrumentedClient, Telemetry } from "../client/telemetry.ts";
import type { Message } from "../consumer/message.ts";
import type { Subscription } from "../consumer/subscription.ts";
import { checkArguments, withArgumentChecks } from "../lib/arguments.ts";
import { RecentSet, setBounded } from "../lib/bounded-collections.ts";
import type { ProducerOptions } from "../producer/options.ts";
import type { Producer } from "../producer/types.ts";
import type { OpenTelemetryApi } from "./api.ts";
import { maxSeries } from "./conventions.ts";
import { type MetricSource, sourcesOf } from "./metric-sources.ts";
import { ClientMetrics, SubscriptionMetrics } from "./metrics.ts";
import { createOperationFactory, type Operation } from "./operations.ts";
import { instrumentProducer } from "./producer.ts";
import { SendTracker } from "./send-tracker.ts";
import { instrumentSubscription, type ProcessTracer } from "./subscription.ts";

const uuidPattern = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi;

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
  checkArguments("openTelemetry(api)", 1, arguments);
  if (typeof api?.context?.attach !== "function") {
    throw new TypeError("openTelemetry() requires the exports of @opentelemetry/api 1.10 or later");
  }
  const createOperation = createOperationFactory(api);
  const sources = sourcesOf(api);
  // Keyed by the attributes object, which is unique to each message.
  const messageContexts = new WeakMap<object, { context: Context; id: string }>();

  /** The names of the application's subscriptions that are not temporary. */
  const durableNames = new RecentSet<string>(maxSeries);

  /** The name of a subscription in metrics. Each random name would add series for the life of the process. */
  const labelOf = (name: string) => (durableNames.has(name) ? name : name.replace(uuidPattern, "{uuid}"));

  const extractContext = (attributes: Readonly<Record<string, string>>) =>
    api.propagation.extract(api.ROOT_CONTEXT, attributes);

  function createProcessTracer(
    { topic, subscription, name }: Pick<Subscription, "topic" | "subscription" | "name">,
    metrics: SubscriptionMetrics,
  ): ProcessTracer<Context> {
    const begin = createOperation({ type: "process", name: "process", topic, subscription: labelOf(subscription) });
    const receive = createOperation({ type: "receive", name: "receive", topic, subscription: labelOf(subscription) });
    return (input, activeContext, waitedMs) => {
      const messages = Array.isArray(input) ? (input as readonly Message<unknown>[]) : [input as Message<unknown>];
      const singleMessage = Array.isArray(input) ? undefined : messages[0];
      const creationContexts = messages.map(({ attributes }) => extractContext(attributes));
      // A single message continues the sender's trace, unless the application processes it inside another span.
      const continuesSenderTrace = singleMessage !== undefined && api.trace.getSpanContext(activeContext) === undefined;
      const spanOptions = {
        url: metrics.urlOf(messages),
        links: creationContexts.map((context) => api.trace.getSpanContext(context)),
        partition: singleMessage?.partition,
        count: singleMessage ? undefined : messages.length,
        details: {
          "messaging.client.id": name,
          "messaging.destination.subscription.name": subscription,
          ...(singleMessage && {
            "messaging.message.id": singleMessage.id,
            "messaging.message.body.size": singleMessage.bytes.length,
          }),
        },
      };
      if (waitedMs !== undefined) {
        receive({ ...spanOptions, parent: activeContext, backdateMs: waitedMs }).end();
      }
      // Retries do not count as new deliveries.
      const delivered = messages.filter(({ attempt }) => attempt === 1);
      // The producer's clock may be ahead of the local clock, so clamp each age to 0.
      const ages = delivered.map(({ publishedAt }) => Math.max(0, Date.now() - publishedAt.getTime()) / 1_000);
      const operation = begin({
        ...spanOptions,
        delivered: delivered.length,
        ages,
        parent: continuesSenderTrace ? (creationContexts[0] ?? activeContext) : activeContext,
      });
      for (const { attributes, attempt, id } of messages) {
        messageContexts.set(attributes, { context: operation.context, id });
        metrics.redelivered += attempt > 1 ? 1 : 0;
      }
      return operation;
    };
  }

  // Acknowledgement operations, cached by topic and subscription.
  const ackOperations = new Map<string, Operation<Context>>();

  function getAckOperation(topic: string, subscription: string): Operation<Context> {
    const key = `${topic} ${subscription}`;
    let begin = ackOperations.get(key);
    if (!begin) {
      begin = createOperation({ type: "settle", name: "ack", topic, subscription });
      setBounded(ackOperations, key, begin, maxSeries);
    }
    return begin;
  }

  function instrument(danube: Danube): InstrumentedClient {
    const clientMetrics = new ClientMetrics(danube, labelOf);
    const activeSources = new Set<MetricSource>();

    /** Starts reporting a source's metrics. Client metrics start when the first producer or subscription is created. */
    function addSource(source: MetricSource): void {
      if (!activeSources.has(source)) {
        activeSources.add(source);
        sources.add(source);
      }
    }

    function removeSource(source: MetricSource): void {
      activeSources.delete(source);
      sources.end(source);
    }

    async function close(options?: Parameters<Danube["close"]>[0]): Promise<void> {
      await danube.close(options);
      activeSources.forEach(removeSource);
    }

    function wrapProducer<T>(producer: Producer<T>): Producer<T> {
      addSource(clientMetrics);
      return instrumentProducer(producer, api, createOperation, clientMetrics);
    }

    const instrumented: InstrumentedClient = {
      ...danube,
      createProducer: async (options: ProducerOptions) => wrapProducer(await danube.createProducer(options)),
      instrumentProducer: wrapProducer,
      async subscribe(options) {
        const isTemporary = options?.temporary;
        const subscription = await danube.subscribe(options);
        if (!isTemporary) {
          durableNames.add(subscription.subscription);
        }
        const metrics = new SubscriptionMetrics(subscription, labelOf(subscription.subscription));
        addSource(clientMetrics);
        addSource(metrics);
        return instrumentSubscription(subscription, api, createProcessTracer(subscription, metrics), () =>
          removeSource(metrics),
        );
      },
      close,
      [Symbol.asyncDispose]: () => close(),
    };
    return withArgumentChecks<Danube>(instrumented, clientSignatures);
  }

  const telemetry: OpenTelemetry<Context> = {
    instrument,
    sending: (message) => SendTracker.of(message)?.onAttempt(message),
    acknowledging({ topic, partition, subscription, url, attributes }) {
      const { context: parent = extractContext(attributes), id } = messageContexts.get(attributes) ?? {};
      const details = {
        "messaging.destination.subscription.name": subscription,
        ...(id && { "messaging.message.id": id }),
      };
      const operation = getAckOperation(topic, labelOf(subscription))({ parent, links: [], partition, url, details });
      return (error) => operation.end({ error });
    },
    contextOf: ({ attributes }) => messageContexts.get(attributes)?.context ?? extractContext(attributes),
  };
  return withArgumentChecks<OpenTelemetry<unknown>>(telemetry, {
    instrument: "(danube)",
    sending: "(message)",
    acknowledging: "(message)",
    contextOf: "(message)",
  }) as OpenTelemetry<Context>;
}
