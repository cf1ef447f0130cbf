// The event streams of the Hono and Next.js examples. browser/frameworks.test.ts tests their pages.

import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@danube-messaging/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { createBroadcast } from "../../../examples/hono/broadcast.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import {
  chatSubscriptions,
  chatTopic,
  expectOneSubscription,
  expectSlowBrowserDropped,
  openEvents,
} from "../../support/event-streams.ts";
import { install, type RunningProgram, runOrThrow, startProgram } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";

const hono = ["examples/hono/server.ts"];
const next = (command: string) => ["node_modules/next/dist/bin/next", command, "--hostname", "127.0.0.1"];

async function serve(broker: EmbeddedBroker, args: string[], cwd?: string) {
  const port = await freePort();
  const env = { DANUBE_URL: broker.urls[0], PORT: String(port), NEXT_TELEMETRY_DISABLED: "1" };
  const server = startProgram(args, env, cwd);
  await server.prints(`:${port}`);
  return { server, url: `http://127.0.0.1:${port}/messages` };
}

async function expectCleanShutdown(broker: EmbeddedBroker, server: RunningProgram): Promise<void> {
  const [, signal] = await server.kill("SIGTERM");
  expect(signal).toBeNull();
  expect(server.output).not.toContain("drain timed out");
  expect(await chatSubscriptions(broker)).toEqual([]);
}

test("both examples have the same broadcast module", () => {
  expect(readFileSync("examples/nextjs/lib/broadcast.ts", "utf8")).toBe(
    readFileSync("examples/hono/broadcast.ts", "utf8"),
  );
});

test("a broadcast subscribes again under the same name after a failure", async () => {
  await using broker = await startBroker();
  await using danube = connect({ brokers: broker.urls, onEvent() {} });
  const logged = vi.spyOn(console, "error").mockImplementation(() => {});
  onTestFinished(() => logged.mockRestore());
  const chat = createBroadcast(danube, chatTopic, () => {
    throw new Error("cannot format");
  });
  const respond = () => chat.respond(new Request("http://127.0.0.1/"));

  const endFault = broker.fault({ rpc: "TopicPartitions", code: 7, message: "denied", times: 1_000 });
  await expect(respond()).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  endFault();

  const first = await respond();
  const subscriptions = await chatSubscriptions(broker);
  await broker.publish(chatTopic, "ends the run");
  expect(await first.text()).toBe(":\n\n");
  expect(logged).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: "HANDLER_FAILED" }));

  await respond();
  expect(await chatSubscriptions(broker)).toEqual(subscriptions);
  await chat.close();
  expect(await (await respond()).text()).toBe("");
  expect(await chatSubscriptions(broker)).toEqual([]);
});

test("Hono: all pages share one subscription, and shutdown ends their streams", async () => {
  await using broker = await startBroker();
  const { server, url } = await serve(broker, hono);
  await expectOneSubscription(broker, url);
  await expectSlowBrowserDropped(broker, url);

  const page = await openEvents(url);
  await broker.publish(chatTopic, "one\r\ntwo\nend");
  expect(await page.readUntil("end\n\n")).toBe(":\n\ndata: one\ndata: two\ndata: end\n\n");
  await expectCleanShutdown(broker, server);
  await expect(page.readUntil("never")).rejects.toThrow("the stream ended");
});

test("Next.js: all pages share one subscription, through hot reloads", { timeout: 400_000 }, async () => {
  const folder = await install("nextjs", ["."]);
  await runOrThrow("npm", ["run", "build"], folder);
  await using broker = await startBroker();

  // Without an open stream, only `after` keeps Next.js from exiting before the deletion.
  const idle = await serve(broker, next("start"), folder);
  await expectOneSubscription(broker, idle.url);
  await expectSlowBrowserDropped(broker, idle.url);
  await expectCleanShutdown(broker, idle.server);

  const busy = await serve(broker, next("start"), folder);
  const waiting = await openEvents(busy.url);
  await expectCleanShutdown(broker, busy.server);
  await expect(waiting.readUntil("never")).rejects.toThrow("the stream ended");

  const { server, url } = await serve(broker, next("dev"), folder);
  try {
    const before = await openEvents(url);
    const subscriptions = await chatSubscriptions(broker);
    appendFileSync(join(folder, "lib/danube.ts"), 'console.log("module reloaded");\n');
    const outputAfterRequest = () => fetch(url, { method: "HEAD" }).then(() => server.output);
    await expect.poll(outputAfterRequest, { timeout: 60_000, interval: 500 }).toContain("module reloaded");
    const pages = [before, await openEvents(url)];
    await broker.publish(chatTopic, "after the reload");
    await Promise.all(pages.map((page) => page.readUntil("after the reload").then(page.leave)));
    expect(await chatSubscriptions(broker)).toEqual(subscriptions);
  } finally {
    // SIGKILL would leave the development server's child process running.
    await server.kill("SIGTERM");
  }
});
