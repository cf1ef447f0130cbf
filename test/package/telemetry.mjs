// A program instrumented with OpenTelemetry. It is also type-checked.
import { connect } from "@danube-messaging/client";
import { openTelemetry } from "@danube-messaging/client/otel";
import { startBroker } from "@danube-messaging/client/testing";
import * as api from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from "@opentelemetry/sdk-metrics";
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";

const spans = new InMemorySpanExporter();
const metrics = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
const reader = new PeriodicExportingMetricReader({ exporter: metrics });
api.context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
api.propagation.setGlobalPropagator(new W3CTraceContextPropagator());
api.trace.setGlobalTracerProvider(
  new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] }),
);
api.metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));

const telemetry = openTelemetry(api);
const broker = await startBroker();
const danube = connect({ brokers: broker.urls, telemetry });
const topic = "/default/observed";
const orders = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
const { send } = await danube.createProducer({ topic });
await send("hello");
await send("again");
/** @param {import("@danube-messaging/client").Message} message */
function look(message) {
  /** @type {api.Context} */
  const context = telemetry.contextOf(message);
  if (!api.trace.getActiveSpan() || api.trace.getSpan(context) !== api.trace.getActiveSpan()) {
    throw new Error("the handler is not running in the context of its message");
  }
}
await orders.run(look, { limit: 1, retries: 0 });
for await (const message of orders.messages({ limit: 1 })) {
  look(message);
}
await danube.close();
await broker.close();

// Follows the spans from parent to child.
/** @type {string[]} */
const names = [];
const all = spans.getFinishedSpans();
for (let span = all.find((one) => !one.parentSpanContext); span;) {
  const { spanId } = span.spanContext();
  names.push(span.name.replace(` ${topic}`, ""));
  span = all.find((one) => one.parentSpanContext?.spanId === spanId);
}
await reader.forceFlush();
const measured = metrics.getMetrics().flatMap(({ scopeMetrics }) => scopeMetrics.flatMap((scope) => scope.metrics));
/** @param {string} name */
const count = (name) =>
  measured.find(({ descriptor }) => descriptor.name === `messaging.client.${name}.messages`)?.dataPoints[0]?.value;
console.log(`${names.join(" > ")}; ${count("sent")} sent, ${count("consumed")} consumed`);
await reader.shutdown();
