/**
 * The subset of `@opentelemetry/api` that the client uses. The client does not depend on that package. Import it with
 * `import * as api from "@opentelemetry/api"` and pass `api` to {@link openTelemetry}.
 *
 * The type parameter is the `Context` type of `@opentelemetry/api`.
 */
export interface OpenTelemetryApi<Context> {
  /** The empty root context. */
  readonly ROOT_CONTEXT: Context;
  /** The context API, which tracks the active context. */
  readonly context: {
    /** Returns the active context. */
    active(): Context;
    /** Calls a function with `context` as the active context. */
    with<T>(context: Context, callback: () => T): T;
    /** Activates `context` for the rest of the calling function. */
    attach(context: Context): unknown;
  };
  /** The propagation API. The client uses it to carry trace context in message attributes. */
  readonly propagation: {
    /** Writes `context` into message attributes. */
    inject(context: Context, carrier: Record<string, string>): void;
    /** Extracts a trace context from message attributes. Returns `context` unchanged if no trace context is found. */
    extract(context: Context, carrier: Readonly<Record<string, string>>): Context;
  };
  /** The tracing API. */
  readonly trace: {
    /** Returns a tracer for the given instrumentation scope. */
    getTracer(name: string, version?: string, options?: { schemaUrl?: string }): Tracer;
    /** Returns the global tracer provider. */
    getTracerProvider?(): { getTracer(name: string, version?: string, options?: { schemaUrl?: string }): Tracer };
    /** Returns a copy of `context` with `span` as its current span. */
    setSpan(context: Context, span: Span): Context;
    /** Returns the span context stored in `context`, if any. */
    getSpanContext(context: Context): SpanContext | undefined;
  };
  /** The metrics API. */
  readonly metrics: {
    /** Returns a meter for the given instrumentation scope. */
    getMeter(name: string, version?: string, options?: { schemaUrl?: string }): Meter;
  };
}

/** The subset of the OpenTelemetry `Tracer` that the client uses. */
export interface Tracer {
  /** Starts a span as a child of the span in `context`. */
  startSpan(name: string, options: SpanOptions, context: unknown): Span;
}

/** Options for {@link Tracer.startSpan}. */
export interface SpanOptions {
  /** The span kind, as an OpenTelemetry `SpanKind` value. */
  kind: number;
  /** The initial attributes of the span. */
  attributes: Record<string, string | number>;
  /** Links to related spans. */
  links: { context: SpanContext }[];
}

/** Identifies a span within a trace. */
export interface SpanContext {
  /** The trace ID, as 32 hexadecimal characters. */
  traceId: string;
  /** The span ID, as 16 hexadecimal characters. */
  spanId: string;
  /** The W3C trace flags. The lowest bit is set if the trace is sampled. */
  traceFlags: number;
}

/** The subset of the OpenTelemetry `Span` that the client uses. */
export interface Span {
  /** Adds attributes to the span. */
  setAttributes(attributes: Record<string, string | number>): unknown;
  /** Sets the status of the span. `code` is an OpenTelemetry `SpanStatusCode` value. */
  setStatus(status: { code: number; message?: string }): unknown;
  /** Ends the span. */
  end(): void;
}

/** Options for creating a metric instrument. */
export interface InstrumentOptions {
  /** Human-readable description of the metric. */
  description: string;
  /** The unit of measurement, such as `s` or `{message}`. */
  unit: string;
}

/** The subset of the OpenTelemetry `Meter` that the client uses. */
export interface Meter {
  /** Creates a monotonic counter. */
  createCounter(
    name: string,
    options: InstrumentOptions,
  ): { add(value: number, attributes: Record<string, string | number>): void };
  /** Creates a histogram. */
  createHistogram(
    name: string,
    options: InstrumentOptions & { advice: { explicitBucketBoundaries: number[] } },
  ): { record(value: number, attributes: Record<string, string | number>): void };
  /** Creates an asynchronous counter whose value only increases. */
  createObservableCounter(name: string, options: InstrumentOptions): ObservableInstrument;
  /** Creates an asynchronous counter whose value can increase and decrease. */
  createObservableUpDownCounter(name: string, options: InstrumentOptions): ObservableInstrument;
  /** Creates an asynchronous gauge, whose values cannot be summed. */
  /** Registers a callback that reports the values of `instruments` each time metrics are collected. */
  addBatchObservableCallback(
    callback: (result: {
      observe(instrument: ObservableInstrument, value: number, attributes: Record<string, string>): void;
    }) => void,
    instruments: ObservableInstrument[],
  ): void;
}

/** An asynchronous instrument. Its value is read each time metrics are collected. */
export interface ObservableInstrument {
  /** Registers a callback that reports the value of this instrument. */
  addCallback(callback: (result: { observe(value: number): void }) => void): void;
}
