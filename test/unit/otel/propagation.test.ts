import * as api from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { startSdk } from "./sdk.ts";

const sdk = startSdk();

/** Like Sentry's, activates a copy of the context. */
class CopyingContextManager extends AsyncLocalStorageContextManager {
  override with: AsyncLocalStorageContextManager["with"] = (context, ...rest) =>
    super.with(context.setValue(Symbol("scope"), {}), ...rest);
}

/** Like Sentry's, ignores any context but the active one. */
class ActiveOnlyPropagator extends W3CTraceContextPropagator {
  override inject(context: api.Context, carrier: unknown, setter: api.TextMapSetter): void {
    if (context === api.context.active()) {
      super.inject(context, carrier, setter);
    }
  }
}

test.each([
  ["active-only", new ActiveOnlyPropagator(), new CopyingContextManager()],
  ["no-context-manager", new W3CTraceContextPropagator(), undefined],
])("a message carries its send span: %s", async (name, propagator, contextManager) => {
  api.context.disable();
  api.propagation.disable();
  api.propagation.setGlobalPropagator(propagator);
  if (contextManager) {
    api.context.setGlobalContextManager(contextManager);
  }
  const topic = `/default/${name}`;
  await using broker = await startBroker();
  await using danube = connect({ brokers: broker.urls, telemetry: openTelemetry(api) });
  await (await danube.createProducer({ topic })).send("order");
  expect(broker.messages(topic)[0]?.attributes["traceparent"]).toContain(sdk.ended("send", topic)[0]?.own);
});
