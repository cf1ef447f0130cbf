import { now } from "../lib/time.ts";
import type { OpenTelemetryApi, SpanContext, Tracer } from "./api.ts";
import { ageBounds, bounds, errorType, errorWords, placeAttributes, scope, serverAttributes } from "./conventions.ts";

/** OpenTelemetry's numbers for kinds of spans, and for the status of one that has failed. */
const kinds = { send: 3, process: 4, settle: 2, receive: 2 } as const;
const client = 2;
const failed = 2;

type Attributes = Record<string, string | number>;

/** What is done with messages again and again. */
interface OperationOptions {
  type: keyof typeof kinds;
  /** What it is called here. */
  name: "send" | "process" | "ack" | "receive";
  topic: string;
  subscription?: string | undefined;
}

/** One time that it is done. */
interface BeginOptions<Context> {
  parent: Context;
  /** What else it belongs to: the contexts that its messages were made in. */
  links: readonly (SpanContext | undefined)[];
  partition?: number | undefined;
  /** Of the broker, for samplers, which see a span at its beginning only. */
  url?: string | undefined;
  /** It began so many milliseconds ago. */
  agoMs?: number;
  /** How many messages it is about; only batches have it. */
  count?: number | undefined;
  /** How many messages came to the program by it. */
  delivered?: number;
  /** The ages of these messages, in seconds. */
  ages?: readonly number[];
  /** Only for its span: there are too many values for metrics. */
  details?: Attributes;
  /** Whether consumers get its own context with the message. */
  isCreation?: boolean;
}

/** What is known of it at its end. */
export interface OperationEnd {
  /** What it failed with. */
  error?: { reason: unknown } | undefined;
  /** Where it was not known at the beginning. */
  partition?: number | undefined;
  /** Of the broker. */
  url?: string | undefined;
  /** Only for its span. */
  details?: Attributes;
  /** Whether no message ever went to a broker. */
  isUnsent?: boolean;
}

/** An operation that is under way. */
export interface Running<Context> {
  readonly context: Context;
  end(end?: OperationEnd): void;
}

/** Begins an operation. */
export type Operation<Context> = (options: BeginOptions<Context>) => Running<Context>;

/** Gives the function that begins an operation. To be kept: there are many messages, and what they have in common is made once. */
export type Operations<Context> = (options: OperationOptions) => Operation<Context>;

export function createOperations<Context>(api: OpenTelemetryApi<Context>): Operations<Context> {
  let tracer: Tracer | undefined;
  let instruments: ReturnType<typeof createInstruments> | undefined;

  /** Not before they are needed: what was made before the program has set OpenTelemetry up would measure nothing. */
  function createInstruments() {
    const meter = api.metrics.getMeter(...scope);
    const duration = (name: string, description: string, boundaries = bounds) =>
      meter.createHistogram(name, { description, unit: "s", advice: { explicitBucketBoundaries: [...boundaries] } });
    const messages = (name: string, description: string) =>
      meter.createCounter(name, { description, unit: "{message}" });
    return {
      operation: duration("messaging.client.operation.duration", "Duration of an operation of a producer or consumer."),
      process: duration("messaging.process.duration", "Duration of processing messages."),
      age: duration("messaging.danube.subscription.message.age", "Age of messages at delivery.", ageBounds),
      sent: messages("messaging.client.sent.messages", "Messages that the producer attempted to send."),
      consumed: messages("messaging.client.consumed.messages", "Messages that were delivered to the program."),
    };
  }

  return ({ type, name, ...where }) => {
    const common: Attributes = {
      ...placeAttributes(where),
      "messaging.operation.name": name,
      "messaging.operation.type": type,
    };
    const title = `${name} ${where.topic}`;
    // By what they differ in, of which there are few.
    const known = new Map<string, { all: Attributes; own: Attributes }>();

    /** `own`: without what all have in common. */
    function attributesFor(partition: number | undefined, url?: string, error?: string) {
      const key = `${partition} ${url} ${error}`;
      let attributes = known.get(key);
      if (!attributes) {
        const own = {
          ...(partition !== undefined && { "messaging.destination.partition.id": String(partition) }),
          ...(url !== undefined && serverAttributes(url)),
          ...(error !== undefined && { "error.type": error }),
        };
        attributes = { all: { ...common, ...own }, own };
        known.set(key, attributes);
      }
      return attributes;
    }

    function measure(seconds: number, attributes: Attributes, sent: number, delivered: number): void {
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
      const { url: likely, agoMs = 0 } = options;
      for (const age of ages) {
        instruments ??= createInstruments();
        instruments.age.record(age, attributesFor(partition, likely).all);
      }
      const startedAt = now() - agoMs;
      const attributes = { ...attributesFor(partition, likely).all, ...details };
      if (count !== undefined) {
        attributes["messaging.batch.message_count"] = count;
      }
      // `trace.getTracer` drops the schema URL.
      tracer ??= (api.trace.getTracerProvider?.() ?? api.trace).getTracer(...scope);
      const span = tracer.startSpan(
        title,
        {
          kind: isCreation ? kinds[type] : client,
          attributes,
          ...(agoMs > 0 && { startTime: Date.now() - agoMs }),
          links: links.flatMap((context) => (context ? [{ context }] : [])),
        },
        parent,
      );
      return {
        context: api.trace.setSpan(parent, span),
        end({ error, url = likely, details: added, isUnsent = false, ...end } = {}) {
          const { all, own } = attributesFor(end.partition ?? partition, url, error && errorType(error.reason));
          measure((now() - startedAt) / 1_000, all, type === "send" && !isUnsent ? 1 : 0, delivered);
          span.setAttributes(own);
          if (added) {
            span.setAttributes(added);
          }
          if (error) {
            const message = errorWords(error.reason);
            span.setStatus({ code: failed, ...(message !== undefined && { message }) });
          }
          span.end();
        },
      };
    };
  };
}
