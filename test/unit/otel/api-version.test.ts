import * as api from "@opentelemetry/api";
import { expect, test } from "vitest";
import { openTelemetry } from "../../../src/entries/otel.ts";

test.each([
  ["an API without context.attach", { ...api, context: { active: api.context.active, with: api.context.with } }],
  ["no API", undefined],
])("openTelemetry() rejects %s", (_, given) => {
  expect(() => openTelemetry(given as never)).toThrow("requires the exports of @opentelemetry/api 1.10 or later");
});
