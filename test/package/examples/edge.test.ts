import { afterAll, beforeAll, expect, test } from "vitest";
import { freePort, type Program, startProgram } from "../../support/external-programs.ts";
import { type Brokers, readFrom, startBrokers } from "./brokers.ts";

// Tests examples/edge in edge-runtime, through Envoy.

let brokers: Brokers;
let server: Program;
let url: string;

beforeAll(async () => {
  brokers = await startBrokers({ behindEnvoy: true });
  const port = await freePort();
  url = `http://127.0.0.1:${port}/`;
  const settings = [`PORT=${port}`, `DANUBE_URL=${brokers.urls}`];
  server = await startProgram("env", [...settings, process.execPath, "examples/edge/serve.ts"], port);
});

afterAll(async () => {
  await server?.end();
  await brokers.close();
});

const post = async (body: string) => {
  const response = await fetch(url, { method: "POST", body });
  return [response.status, await response.json()] as const;
};

test("publishes request bodies and responds with message IDs", async () => {
  const topic = "/default/clicks";
  await using reader = await readFrom(brokers, topic);
  const id = { topic, session: expect.stringMatching(/^[0-9a-f]{16}$/), sequence: 1 };
  const first = await post("drei ✓");
  expect(first).toEqual([201, id]);
  const texts = Array.from({ length: 20 }, (_, i) => String(i));
  const responses = await Promise.all(texts.map(post));
  // All requests share one producer, and therefore one session.
  expect(responses).toEqual(texts.map(() => [201, { ...first[1], sequence: expect.any(Number) }]));
  expect(new Set(responses.map(([, { sequence }]) => sequence)).size).toBe(20);
  const arrived = (await reader.take(21)).map(({ text }) => text);
  expect([arrived[0], arrived.slice(1).sort()]).toEqual(["drei ✓", texts.sort()]);
});

test("responds with the error code when publishing fails", async () => {
  const failure = { code: "MESSAGE_TOO_LARGE", outcome: "not-sent", retryable: false };
  expect(await post("x".repeat(5_000_000))).toEqual([413, failure]);
  expect((await fetch(url)).status).toBe(405);
});

test('the example started by "npm run edge" works without Envoy', async () => {
  const port = await freePort();
  const standalone = await startProgram("env", [`PORT=${port}`, process.execPath, "examples/edge/serve.ts"], port);
  try {
    const response = await fetch(`http://127.0.0.1:${port}/`, { method: "POST", body: "click" });
    expect([response.status, await response.json()]).toMatchObject([201, { topic: "/default/clicks", sequence: 1 }]);
  } finally {
    await standalone.end();
  }
});
