// Run directly by each runtime. Prints "in context" if loops and handlers run in the OpenTelemetry context of their
// message.
import { connect } from "@danube-messaging/client";
import { openTelemetry } from "@danube-messaging/client/otel";
import { startBroker } from "@danube-messaging/client/testing";
import * as api from "@opentelemetry/api";
import { InMemorySpanExporter } from "@opentelemetry/sdk-trace";
import { registerSdk } from "../support/otel-sdk.ts";

const exporter = new InMemorySpanExporter();
registerSdk(exporter);

const topic = "/default/in-context";
const broker = await startBroker();
const danube = connect({ brokers: broker.urls, telemetry: openTelemetry(api) });
const orders = await danube.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
const { send } = await danube.createProducer({ topic });
const found: (string | undefined)[] = [];

/** Records the active span in a nested function, before and after an await. */
async function recordActiveSpan(): Promise<void> {
  const now = api.trace.getActiveSpan()?.spanContext().spanId;
  await new Promise((resolve) => setTimeout(resolve, 10));
  found.push(now, api.trace.getActiveSpan()?.spanContext().spanId);
}

for (const text of ["a", "b", "c", "d"]) {
  await send(text);
}
for await (const _ of orders.messages({ limit: 2 })) {
  await recordActiveSpan();
}
await orders.run(recordActiveSpan, { limit: 2 });
await danube.close();
await broker.close();

const processed = exporter.getFinishedSpans().filter(({ name }) => name === `process ${topic}`);
const expected = processed.flatMap((span) => [span.spanContext().spanId, span.spanContext().spanId]);
const isOutside = api.trace.getActiveSpan() === undefined;
console.log(
  isOutside && expected.length === 8 && String(found) === String(expected) ? "in context" : { wanted: expected, found },
);
