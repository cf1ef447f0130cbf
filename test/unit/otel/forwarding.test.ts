import * as api from "@opentelemetry/api";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { startBroker } from "../../../src/entries/testing.ts";

test("a traced pipe into writable() does not acknowledge a message whose send fails", async () => {
  await using broker = await startBroker();
  await using danube = connect({ brokers: broker.urls, telemetry: openTelemetry(api) });
  const source = await danube.subscribe({
    topic: "/default/orders",
    subscription: "s",
    create: { dispatch: "reliable" },
  });
  const target = await danube.createProducer({ topic: "/default/archive" });
  await broker.publish(source.topic, "order");
  broker.fault({ rpc: "SendMessage", code: 7, delayMs: 50 });
  const texts = source
    .readable()
    .pipeThrough(new TransformStream({ transform: ({ text }, output) => output.enqueue(text()) }));
  await expect(texts.pipeTo(target.writable())).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  expect(source.status().handled).toBe(0);
});
