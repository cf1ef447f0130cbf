import process from "node:process";
import { expect, onTestFinished, test } from "vitest";
import { commandOf } from "../../../scripts/runtimes.ts";
import { take } from "../../support/collect.ts";
import { codeWith } from "../../support/doc-blocks.ts";
import { evaluating } from "../../support/example-project.ts";
import { freePort, startProgram } from "../../support/external-programs.ts";
import { createFixture } from "../../support/fixture.ts";

// What every server that publishes must get right. docs/recipes.test.ts does the same for the function recipes, and
// browser/frameworks.test.ts for the chat servers.

interface Server {
  command: string[];
  path?: string;
  topic: string;
  /** Keeps the messages for a consumer that starts later. Unset if the example says that it is non-reliable. */
  subscription?: string;
  usesGrpcWeb?: true;
  /** Set if the server builds a message of its own from the body. */
  wrapsBody?: true;
}

const node = process.execPath;
const recipe = codeWith("docs/publishing.md", "SIGTERM").replace("8080", 'process.env.PORT, "127.0.0.1"');
const worker = (name: string) => [node, "examples/workers/serve.ts", name];
const binary = Uint8Array.of(0, 255, 200);

// biome-ignore format: a table
const servers: Record<string, Server> = {
  "the manual's server": { command: [node, ...evaluating(recipe)], topic: "webhooks", subscription: "audit" },
  "bun/server.ts": { command: [...commandOf("bun"), "examples/bun/server.ts"], path: "events", topic: "events", subscription: "analytics" },
  "deno/function.ts": { command: [...commandOf("deno"), "examples/deno/function.ts"], topic: "clicks", subscription: "analytics" },
  "edge/function.ts": { command: [node, "examples/edge/serve.ts"], topic: "clicks", usesGrpcWeb: true },
  "workers/webhooks.ts": { command: worker("webhooks"), path: "hooks/github", topic: "hooks", subscription: "handlers" },
  "workers/durable-object.ts": { command: worker("durable-object"), path: "rooms/kitchen", topic: "rooms", subscription: "history" },
  "agent/server.ts": { command: [node, "examples/agent/server.ts"], path: "jobs", topic: "agent-jobs", subscription: "workers", wrapsBody: true },
};

test.each(Object.entries(servers))("%s publishes only a POST that fits, and loses none of it", async (_, server) => {
  const { command, path = "", subscription, usesGrpcWeb, wrapsBody } = server;
  const topic = `/default/${server.topic}`;
  const { broker, danube } = await createFixture({ web: true });
  const port = await freePort();
  const settings = [`PORT=${port}`, `DANUBE_URL=${usesGrpcWeb ? broker.webUrl : broker.urls}`];
  const { pid } = await startProgram("env", [...settings, ...command], port);
  // SIGKILL would leave Miniflare's workerd running.
  onTestFinished(() => void process.kill(pid, "SIGINT"));

  const url = `http://127.0.0.1:${port}/${path}`;
  for (const method of ["GET", "HEAD", "OPTIONS"]) {
    await fetch(url, { method });
  }
  expect((await fetch(url, { method: "POST", body: binary })).ok).toBe(true);
  expect((await fetch(url, { method: "POST", body: "x".repeat(5_000_000) })).status).toBe(413);

  const payloads = broker.messages(topic).map(({ payload }) => [...payload]);
  expect(payloads).toEqual([wrapsBody ? expect.any(Array) : [...binary]]);
  if (subscription) {
    const received = await take(await danube.subscribe({ topic, subscription }), 1);
    expect(received.map(({ bytes }) => [...bytes])).toEqual(payloads);
  }
});
