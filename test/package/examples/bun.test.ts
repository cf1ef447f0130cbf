import { afterAll, beforeAll, expect, test } from "vitest";
import { freePort, type Program, startProgram } from "../../support/external-programs.ts";
import { type Brokers, readFrom, startBrokers } from "./brokers.ts";

// Tests examples/bun.

let brokers: Brokers;
let server: Program;
let url: string;

beforeAll(async () => {
  brokers = await startBrokers();
  const port = await freePort();
  url = `http://127.0.0.1:${port}/events`;
  const settings = [`PORT=${port}`, `DANUBE_URL=${brokers.urls}`];
  server = await startProgram("env", [...settings, "node_modules/.bin/bun", "examples/bun/server.ts"], port);
});

afterAll(async () => {
  await server?.end();
  await brokers.close();
});

const post = async (body: BodyInit, headers: Record<string, string> = {}) => {
  const response = await fetch(url, { method: "POST", body, headers });
  return [response.status, await response.json()] as const;
};

test("publishes the request body and responds with the message ID", async () => {
  const topic = "/default/events";
  await using reader = await readFrom(brokers, topic, [{ name: "analytics" }]);
  const id = { topic, session: expect.stringMatching(/^[0-9a-f]{16}$/) };
  expect(await post('{"n":1}', { "content-type": "application/json" })).toEqual([201, { ...id, sequence: 1 }]);
  const bytes = Uint8Array.of(0, 255);
  expect(await post(bytes)).toEqual([201, { ...id, sequence: 2 }]);
  const [one, two] = await reader.take(2);
  expect([one?.text, one?.attributes]).toMatchObject(['{"n":1}', { "content-type": "application/json" }]);
  expect([two?.payload, two?.attributes]).toMatchObject([bytes, { "content-type": "application/octet-stream" }]);
});

test("assigns unique IDs to 20 concurrent requests", async () => {
  const responses = await Promise.all(Array.from({ length: 20 }, (_, i) => post(String(i))));
  expect(new Set(responses.map(([status]) => status))).toEqual(new Set([201]));
  expect(new Set(responses.map(([, { sequence }]) => sequence)).size).toBe(20);
});

test("responds with the error code when publishing fails", async () => {
  const failure = { code: "MESSAGE_TOO_LARGE", outcome: "not-sent", retryable: false };
  expect(await post(new Uint8Array(5_000_000))).toEqual([413, failure]);
  expect((await fetch(url)).status).toBe(404);
});
