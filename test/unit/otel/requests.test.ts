import * as api from "@opentelemetry/api";
import { expect, test } from "vitest";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { createFixture } from "../../support/fixture.ts";
import { startSdk } from "./sdk.ts";

const [topic, replies] = ["/default/prices", "/default/_replies"];
const service = { topic, subscription: "service", create: { dispatch: "reliable" } } as const;

test("records the request, handler and reply spans in one trace", async () => {
  const sdk = startSdk();
  const danube = (await createFixture()).client({ telemetry: openTelemetry(api) });
  void (await danube.subscribe(service)).run(({ reply, json }) => reply(json()), { retries: 0 });
  const { request } = await danube.createRequester({ topic });
  await request(3);
  await expect(request("no JSON")).rejects.toThrow();
  await danube.close();
  const [sent, handled, replied] = [sdk.ended("send", topic), sdk.ended("process", topic), sdk.ended("send", replies)];
  expect(handled.map(({ parent }) => parent)).toEqual(sent.map(({ own }) => own));
  expect([replied[0]?.parent, replied[1]?.links]).toEqual([handled[0]?.own, [sent[1]?.own]]);
});
