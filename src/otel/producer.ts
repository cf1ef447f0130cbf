import { checkArguments, rejectArguments } from "../lib/arguments.ts";
import { copyOptions } from "../lib/copy-options.ts";
import { type CloseOptions, rejectSendArguments, type SendOptions, sendOptionNames } from "../producer/options.ts";
import type { Producer } from "../producer/types.ts";
import { createWritable } from "../producer/writable.ts";
import type { OpenTelemetryApi } from "./api.ts";
import type { ClientMetrics } from "./metrics.ts";
import type { OperationFactory } from "./operations.ts";
import { SendTracker } from "./send-tracker.ts";

/** Wraps a producer to trace each send and propagate its trace context in the message attributes. */
export function instrumentProducer<T, Context>(
  producer: Producer<T>,
  api: OpenTelemetryApi<Context>,
  createOperation: OperationFactory<Context>,
  metrics: ClientMetrics,
): Producer<T> {
  const { topic, name } = producer;
  const begin = createOperation({ type: "send", name: "send", topic });
  const details = { "messaging.client.id": name };
  // Reports 0 until the first send.
  metrics.outbox(topic);

  const send: Producer<T>["send"] = (payload, options, extra: unknown = undefined) => {
    const rejected = extra !== undefined && rejectSendArguments(payload, options, extra);
    if (rejected) {
      return rejected;
    }
    const userAttributes = attributesOf(options);
    if (!userAttributes) {
      // Let the producer report the invalid options.
      return producer.send(payload, options);
    }
    const existingSpanContext =
      userAttributes === emptyAttributes
        ? undefined
        : api.trace.getSpanContext(api.propagation.extract(api.ROOT_CONTEXT, userAttributes));
    const outbox = metrics.outbox(topic);
    const operation = begin({
      details,
      // The partition is not chosen yet.
      url: producer.partitions > 1 ? undefined : outbox.url,
      parent: api.context.active(),
      links: [existingSpanContext],
      isCreation: existingSpanContext === undefined,
    });
    const carrier: Record<string, string> = {};
    if (!existingSpanContext) {
      inject(api, operation.context, carrier);
    }
    const tracker = new SendTracker(outbox);
    // `copyOptions` throws for a primitive, which would leave the span open and the message counted as queued.
    const tracedOptions = options ? copyOptions<SendOptions>(Object(options), sendOptionNames) : {};
    tracedOptions.attributes = tracker.attachTo({ ...carrier, ...userAttributes });
    return producer.send(payload, tracedOptions).then(
      (result) => {
        const { id, partition } = result;
        const end = tracker.end(undefined, partition);
        operation.end(id ? { ...end, details: { ...end.details, "messaging.message.id": id } } : end);
        return result;
      },
      (reason: unknown) => {
        operation.end(tracker.end({ reason }, undefined));
        throw reason;
      },
    );
  };

  /** Delays a promise by two microtasks, so that instrumented sends still settle before `flush` and `close` do. */
  const afterSends = (settled: Promise<void>) => settled.then(() => {}).then(() => {});
  function flush(this: unknown): Promise<void> {
    return rejectArguments("flush()", 0, arguments, this) ?? afterSends(producer.flush());
  }
  function close(this: unknown, options?: CloseOptions): Promise<void> {
    return rejectArguments("close(options)", 1, arguments, this) ?? afterSends(producer.close(options));
  }
  return {
    ...producer,
    send,
    flush,
    close,
    writable(options = {}) {
      checkArguments("writable(options)", 1, arguments, this);
      return createWritable({ send, ready: producer.ready, flush }, options);
    },
    [Symbol.asyncDispose]: () => close(),
  };
}

/** Activates `context` first, because Sentry's propagator rejects any context but the active one, which is a copy. */
function inject<Context>(api: OpenTelemetryApi<Context>, context: Context, carrier: Record<string, string>): void {
  api.context.with(context, () => {
    const active = api.context.active();
    // Without a context manager, `with` activates nothing.
    const isActive = api.trace.getSpanContext(active)?.spanId === api.trace.getSpanContext(context)?.spanId;
    api.propagation.inject(isActive ? active : context, carrier);
  });
}

const emptyAttributes: Readonly<Record<string, string>> = {};

/** Returns the attributes in `options`, or `undefined` if they are invalid. */
function attributesOf(options: SendOptions | undefined): Readonly<Record<string, string>> | undefined {
  if (options === undefined) {
    return emptyAttributes;
  }
  const attributes: unknown = options === null ? null : (options.attributes ?? emptyAttributes);
  return typeof attributes === "object" && attributes !== null && !(Symbol.iterator in attributes)
    ? (attributes as Record<string, string>)
    : undefined;
}
