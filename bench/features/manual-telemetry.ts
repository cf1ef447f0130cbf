// The spans and metrics of `openTelemetry`, as an application would write them.

import { type Attributes, context, metrics, propagation, ROOT_CONTEXT, SpanKind, trace } from "@opentelemetry/api";
import type { Message, Producer } from "../../src/entries/main.ts";

function attributesOf(topic: string, operation: string): Attributes {
  return {
    "messaging.system": "danube",
    "messaging.destination.name": topic,
    "messaging.destination.partition.id": "0",
    "messaging.operation.name": operation,
    "messaging.operation.type": operation,
    "server.address": "127.0.0.1",
    "server.port": 6650,
  };
}

const secondsSince = (startedAt: number) => (performance.now() - startedAt) / 1_000;

export function traceSends({ topic, name, send }: Producer<unknown>): (payload: unknown) => Promise<void> {
  const [tracer, meter] = [trace.getTracer("manual"), metrics.getMeter("manual")];
  const [duration, sent] = [meter.createHistogram("operation.duration"), meter.createCounter("sent")];
  const attributes = attributesOf(topic, "send");
  return async (payload) => {
    const startedAt = performance.now();
    const span = tracer.startSpan(`send ${topic}`, { kind: SpanKind.PRODUCER, attributes });
    const carrier = {};
    propagation.inject(trace.setSpan(context.active(), span), carrier);
    await send(payload, { attributes: carrier });
    duration.record(secondsSince(startedAt), attributes);
    sent.add(1, attributes);
    span.setAttribute("messaging.client.id", name).end();
  };
}

/** Has one span, whereas `openTelemetry` has a second one for the acknowledgement. */
export function traceHandler(topic: string, handler: (message: Message<unknown>) => unknown): typeof handler {
  const [tracer, meter] = [trace.getTracer("manual"), metrics.getMeter("manual")];
  const [duration, ackDuration] = [
    meter.createHistogram("process.duration"),
    meter.createHistogram("operation.duration"),
  ];
  const [age, consumed] = [meter.createHistogram("age"), meter.createCounter("consumed")];
  const attributes = { ...attributesOf(topic, "process"), "messaging.destination.subscription.name": "billing" };
  return async (message) => {
    const startedAt = performance.now();
    const parent = propagation.extract(ROOT_CONTEXT, message.attributes);
    const span = tracer.startSpan(`process ${topic}`, { kind: SpanKind.CONSUMER, attributes }, parent);
    age.record((Date.now() - message.publishedAt.getTime()) / 1_000, attributes);
    await context.with(trace.setSpan(parent, span), () => handler(message));
    duration.record(secondsSince(startedAt), attributes);
    ackDuration.record(0, attributes);
    consumed.add(1, attributes);
    span.setAttribute("messaging.message.id", message.id).end();
  };
}
