// Publishes an order, which starts a trace.
// Run it with: node order.ts "tea and cups"

import process from "node:process";
import { connect } from "@danube-messaging/client";
import { openTelemetry } from "@danube-messaging/client/otel";
import * as api from "@opentelemetry/api";
import { NodeSDK } from "@opentelemetry/sdk-node";

const sdk = new NodeSDK({ serviceName: "shop" });
sdk.start();

const brokers = [process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650"];
const danube = connect({ brokers, telemetry: openTelemetry(api) });
const { send } = await danube.createProducer({
  topic: "/default/traced-orders",
  dispatch: "reliable",
  subscriptions: [{ name: "billing", type: "exclusive" }],
});
await api.trace.getTracer("shop").startActiveSpan("a customer orders", async (span) => {
  await send(process.argv[2] ?? "tea");
  span.end();
  console.log(`ordered, in trace ${span.spanContext().traceId}`);
});

await danube.close();
// Flush pending telemetry.
await sdk.shutdown();
