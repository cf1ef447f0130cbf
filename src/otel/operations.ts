import { setBounded } from "../lib/bounded-collections.ts";
import { now } from "../lib/time.ts";
import type { OpenTelemetryApi, SpanContext, Tracer } from "./api.ts";
import {
  ageBuckets,
  destinationAttributes,
  durationBuckets,
  errorType,
  maxSeries,
  safeErrorMessage,
  scope,
  serverAttributes,
} from "./conventions.ts";

/** The numeric values of OpenTelemetry's `SpanKind` and `SpanStatusCode.ERROR`. */
const spanKinds = { send: 3, process: 4, settle: 2, receive: 2 } as const;
const clientSpanKind = 2;
const errorStatusCode = 2;

type Attributes = Record<string, string | number>;

/** The properties that all executions of an operation share. */
interface OperationOptions {
  type: keyof typeof spanKinds;
  /** The value of `messaging.operation.name`. */
  name: "send" | "process" | "ack" | "receive";
  topic: string;
  subscription?: string | undefined;
}

/** The properties of one execution of an operation. */
interface BeginOptions<Context> {
  parent: Context;
  /** The creation contexts of the messages, recorded as span links. */
  links: readonly (SpanContext | undefined)[];
  partition?: number | undefined;
  /** The broker URL. Set at the start because samplers see only a span's initial attributes. */
  url?: string | undefined;
  /** Backdates the start of the span by this many milliseconds. */
  backdateMs?: number;
  /** Number of messages in the batch. Not set for a single message. */
  count?: number | undefined;
  /** Number of messages delivered to the application. */
  delivered?: number;
  /** The ages of the delivered messages, in seconds. */
  ages?: readonly number[];
  /** Attributes that are recorded only on the span, because their cardinality is too high for metrics. */
  details?: Attributes;
  /** Whether the context of this span is propagated to consumers as the message's creation context. */
  isCreation?: boolean;
}

/** The details that are known when an operation ends. */
export interface OperationEnd {
  /** Set if the operation failed. */
  error?: { reason: unknown } | undefined;
  /** The partition number, if it was not known when the operation started. */
  partition?: number | undefined;
  /** The broker URL. */
  url?: string | undefined;
  /** Attributes that are recorded only on the span. */
  details?: Attributes;
  /** True if the message was not sent. */
  isUnsent?: boolean;
}

/** An operation in progress. */
export interface ActiveOperation<Context> {
  readonly context: Context;
  end(end?: OperationEnd): void;
}

/** Begins an operation. */
export type Operation<Context> = (options: BeginOptions<Context>) => ActiveOperation<Context>;

/** Creates an {@link Operation}. Reuse the operation across messages, because it caches the attributes they share. */
export type OperationFactory<Context> = (options: OperationOptions) => Operation<Context>;

export function createOperationFactory<Context>(api: OpenTelemetryApi<Context>): OperationFactory<Context> {
  let tracer: Tracer | undefined;
  let instruments: ReturnType<typeof createInstruments> | undefined;

  /**
   * Creates the metric instruments. Called lazily, because instruments created before the application sets up
   * OpenTelemetry record nothing.
   */
  function createInstruments() {
    const meter = api.metrics.getMeter(...scope);
    const createHistogram = (name: string, description: string, boundaries = durationBuckets) =>
      meter.createHistogram(name, { description, unit: "s", advice: { explicitBucketBoundaries: [...boundaries] } });
    const createCounter = (name: string, description: string) =>
      meter.createCounter(name, { description, unit: "{message}" });
    return {
      operation: createHistogram(
        "messaging.client.operation.duration",
        "Duration of producer and consumer operations.",
      ),
      process: createHistogram("messaging.process.duration", "Duration of message processing."),
      age: createHistogram("messaging.danube.subscription.message.age", "Age of messages at delivery.", ageBuckets),
      sent: createCounter("messaging.client.sent.messages", "Number of messages that the producer attempted to send."),
      consumed: createCounter("messaging.client.consumed.messages", "Number of messages delivered to the application."),
    };
  }

  return ({ type, name, ...where }) => {
    const common: Attributes = {
      ...destinationAttributes(where),
      "messaging.operation.name": name,
      "messaging.operation.type": type,
    };
    const spanName = `${name} ${where.topic}`;
    const attributeCache = new Map<string, { all: Attributes; specific: Attributes }>();

    /**
     * Returns the cached attributes for a partition, broker and error type. `specific` excludes the common attributes.
     */
    function attributesFor(partition: number | undefined, url?: string, error?: string) {
      const key = `${partition} ${url} ${error}`;
      let attributes = attributeCache.get(key);
      if (!attributes) {
        const specific = {
          ...(partition !== undefined && { "messaging.destination.partition.id": String(partition) }),
          ...(url !== undefined && serverAttributes(url)),
          ...(error !== undefined && { "error.type": error }),
        };
        attributes = { all: { ...common, ...specific }, specific };
        setBounded(attributeCache, key, attributes, maxSeries);
      }
      return attributes;
    }

    function recordMetrics(seconds: number, attributes: Attributes, sent: number, delivered: number): void {
      instruments ??= createInstruments();
      instruments[type === "process" ? "process" : "operation"].record(seconds, attributes);
      if (sent > 0) {
        instruments.sent.add(sent, attributes);
      }
      if (delivered > 0) {
        instruments.consumed.add(delivered, attributes);
      }
    }

    return (options) => {
      const { parent, links, partition, count, delivered = 0, ages = [], details, isCreation = true } = options;
      const { url: initialUrl, backdateMs = 0 } = options;
      for (const age of ages) {
        instruments ??= createInstruments();
        instruments.age.record(age, attributesFor(partition, initialUrl).all);
      }
      const startedAt = now() - backdateMs;
      const attributes = { ...attributesFor(partition, initialUrl).all, ...details };
      if (count !== undefined) {
        attributes["messaging.batch.message_count"] = count;
      }
      // Prefer the provider, because `trace.getTracer` drops the schema URL.
      tracer ??= (api.trace.getTracerProvider?.() ?? api.trace).getTracer(...scope);
      const span = tracer.startSpan(
        spanName,
        {
          kind: isCreation ? spanKinds[type] : clientSpanKind,
          attributes,
          ...(backdateMs > 0 && { startTime: Date.now() - backdateMs }),
          links: links.flatMap((context) => (context ? [{ context }] : [])),
        },
        parent,
      );
      return {
        context: api.trace.setSpan(parent, span),
        end({ error, url = initialUrl, details: endDetails, isUnsent = false, ...end } = {}) {
          const { all, specific } = attributesFor(end.partition ?? partition, url, error && errorType(error.reason));
          recordMetrics((now() - startedAt) / 1_000, all, type === "send" && !isUnsent ? 1 : 0, delivered);
          span.setAttributes(specific);
          if (endDetails) {
            span.setAttributes(endDetails);
          }
          if (error) {
            const message = safeErrorMessage(error.reason);
            span.setStatus({ code: errorStatusCode, ...(message !== undefined && { message }) });
          }
          span.end();
        },
      };
    };
  };
}
