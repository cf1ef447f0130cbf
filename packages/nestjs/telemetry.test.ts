import "reflect-metadata";
import { Logger } from "@nestjs/common";
import * as api from "@opentelemetry/api";
import { lastValueFrom, NEVER, throwError } from "rxjs";
import { expect, onTestFinished, test, vi } from "vitest";
import { openTelemetry } from "../../src/entries/otel.ts";
import { createFixture } from "../../test/support/fixture.ts";
import { startSdk } from "../../test/unit/otel/sdk.ts";
import { DanubeClient, DanubeRecord, DanubeServer } from "./src/index.ts";

const sdk = startSdk();

test.each([
  { name: "successful", result: 3, isError: false },
  { name: "failed", result: throwError(() => ({ message: "secret" })), isError: true },
  { name: "unserializable", result: 3n, isError: true },
  { name: "expired", result: NEVER, isError: true, timeoutMs: 2_000 },
])("records a request that is $name, and does not retry it", async ({ name, result, isError, timeoutMs }) => {
  using _ = vi.spyOn(Logger.prototype, "error").mockImplementation(() => {});
  const { broker } = await createFixture();
  const topic = `/default/${name}`;
  const options = { brokers: broker.urls, onEvent() {} };
  const server = new DanubeServer({ ...options, subscription: "s", telemetry: openTelemetry(api) });
  const client = new DanubeClient(options);
  onTestFinished(async () => void (await Promise.all([server.close(), client.close()])));
  server.addHandler(name, async () => result, false, { danube: { retries: 2, deadLetter: "/default/dead" } });
  await server.listen(() => {});

  const [{ status }] = await Promise.allSettled([lastValueFrom(client.send(name, new DanubeRecord(1, { timeoutMs })))]);
  await broker.acknowledged(topic, "s");

  expect(status).toBe(isError ? "rejected" : "fulfilled");
  const code = isError ? api.SpanStatusCode.ERROR : api.SpanStatusCode.UNSET;
  expect(sdk.ended("process", topic).map(({ status }) => status)).toEqual([{ code }]);
  const series = Object.keys(await sdk.metrics(topic)).filter((key) =>
    /^messaging_process_duration\w*_count/.test(key),
  );
  expect(series.map((key) => key.includes('error_type="Error"'))).toEqual([isError]);
  expect(sdk.dump()).not.toContain("secret");
  expect(server.unwrap().status().subscriptions).toMatchObject([{ deadLettered: 0 }]);
});
