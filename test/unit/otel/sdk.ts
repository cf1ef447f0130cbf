import * as api from "@opentelemetry/api";
import { PrometheusExporter, PrometheusSerializer } from "@opentelemetry/exporter-prometheus";
import { InMemorySpanExporter, type ReadableSpan } from "@opentelemetry/sdk-trace";
import { registerSdk } from "../../support/otel-sdk.ts";

interface PlainSpan {
  own: string;
  parent: string | undefined;
  kind: string;
  attributes: api.Attributes;
  links: string[];
  status: api.SpanStatus;
}

interface Sdk {
  /** Returns the finished spans of an operation on a topic. */
  ended(operation: string, topic: string): PlainSpan[];
  /** Returns the Prometheus metrics of a topic, keyed by name and labels. */
  metrics(topic: string): Promise<Record<string, number>>;
  /** Returns the full Prometheus exposition text. */
  exported(): Promise<string>;
  /** All spans. */
  dump(): string;
}

/** Starts the process-wide OpenTelemetry SDK with its defaults for Node. */
export function startSdk(): Sdk {
  const spans = new InMemorySpanExporter();
  const prometheus = new PrometheusExporter({ preventServerStart: true });
  registerSdk(spans, [prometheus]);

  async function exported(): Promise<string> {
    const { resourceMetrics } = await prometheus.collect();
    return new PrometheusSerializer().serialize(resourceMetrics);
  }

  return {
    exported,
    ended: (operation, topic) =>
      spans
        .getFinishedSpans()
        .filter(({ name }) => name === `${operation} ${topic}`)
        .map(toPlainSpan),
    async metrics(topic) {
      const lines = (await exported()).split("\n");
      return Object.fromEntries(
        lines
          .filter((line) => line.includes(`messaging_destination_name="${topic}"`))
          .map((line) => {
            const end = line.lastIndexOf("}") + 1;
            return [withoutScope(line.slice(0, end)), Number(line.slice(end).trim().split(" ")[0])];
          }),
      );
    },
    dump: () => JSON.stringify(spans.getFinishedSpans().map((span) => [toPlainSpan(span), span.events])),
  };
}

const withoutScope = (series: string) =>
  series.replaceAll(/(otel_scope_\w+|messaging_destination_name|messaging_system)="[^"]*",?/g, "").replace(",}", "}");

const spanKeyOf = ({ traceId, spanId }: api.SpanContext) => `${traceId}-${spanId}`;

function toPlainSpan(span: ReadableSpan): PlainSpan {
  const { kind, attributes, links, status, parentSpanContext } = span;
  return {
    own: spanKeyOf(span.spanContext()),
    parent: parentSpanContext && spanKeyOf(parentSpanContext),
    kind: String(api.SpanKind[kind]),
    attributes,
    links: links.map(({ context }) => spanKeyOf(context)),
    status,
  };
}

/** Returns the ID of the active span, in the format that `toPlainSpan` uses. */
export function activeSpan(): string | undefined {
  const context = api.trace.getActiveSpan()?.spanContext();
  return context && spanKeyOf(context);
}
