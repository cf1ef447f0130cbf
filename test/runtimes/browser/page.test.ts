import { spawn } from "node:child_process";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { originOf, servePage } from "../../../examples/browser/serve.ts";
import { freePort, type Program, startGrpcWebEnvoy } from "../../support/external-programs.ts";
import { withoutGeneratedId } from "../../support/predictable-sends.ts";
import { type Browser, openPage, startBrowser } from "./browsers.ts";

// End-to-end tests of examples/browser.

let browser: Browser;

beforeAll(async () => {
  browser = await startBrowser();
});
afterAll(() => browser.close());

/** Opens the page against a three-broker cluster behind a proxy that can be stopped and restarted. */
async function start(): Promise<{ broker: EmbeddedBroker; page: Page; proxy: Program; again: () => Promise<Program> }> {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const broker = await startBroker({ brokers: 3, connectUrl: url });
  onTestFinished(() => broker.close());
  const server = await servePage(url, 0);
  onTestFinished(() => void server.close());
  const startProxy = async () => {
    const proxy = await startGrpcWebEnvoy(port, broker.urls, { origins: [originOf(server)] });
    onTestFinished(proxy.end);
    return proxy;
  };
  const proxy = await startProxy();
  return { broker, page: await open(originOf(server)), proxy, again: startProxy };
}

async function open(origin: string): Promise<Page> {
  const context = await browser.open();
  onTestFinished(() => context.close());
  const { page, uncaught } = await openPage(context, origin);
  onTestFinished(async () => expect(uncaught).toEqual([]));
  return page;
}

/** Fills in and submits the form, and returns the result line. */
async function publish(page: Page, fields: Record<string, string>): Promise<string> {
  for (const [name, value] of Object.entries(fields)) {
    // In Firefox, `fill` appends to a number field instead of replacing its value.
    await page.locator(`[name=${name}]`).evaluate((input: HTMLInputElement, value) => {
      input.value = value;
    }, value);
  }
  const lines = page.locator("#messages li");
  const before = await lines.count();
  await page.getByRole("button", { name: "Publish" }).click();
  const line = lines.nth(before);
  await expect.poll(() => line.textContent(), { timeout: 30_000 }).not.toMatch(/^(sending …)?$/);
  return (await line.textContent()) ?? "";
}

test("publishes the form's contents and shows the acknowledged message ID", async () => {
  const { broker, page } = await start();
  const topic = "/default/from-the-page";
  const first = { topic, text: "Grüße, 日本 🚀", key: "user-1", attributes: "source=/page?id=7, empty=" };
  expect(await publish(page, first)).toMatch(
    /^acknowledged in \/default\/from-the-page as message 1 of page, session \S{16,}$/,
  );
  expect(await publish(page, { text: "", key: "", attributes: "" })).toContain("as message 2 of page");
  const arrived = broker.messages(topic).map(({ text, key, attributes, producer }) => ({
    ...{ text, key, attributes: withoutGeneratedId(attributes), producer },
  }));
  expect(arrived).toEqual([
    { text: first.text, key: "user-1", attributes: { source: "/page?id=7", empty: "" }, producer: "page" },
    { text: "", key: undefined, attributes: {}, producer: "page" },
  ]);
});

test("shows broker errors and client validation errors", async () => {
  const { page } = await start();
  expect(await publish(page, { topic: "/nowhere/topic" })).toMatch(/^NAMESPACE_NOT_FOUND – /);
  expect(await publish(page, { topic: "no topic" })).toMatch(/^TypeError – "topic" /);
  expect(await publish(page, { topic: "/default/topic" })).toContain("acknowledged");
});

test("resumes publishing after a proxy outage", async () => {
  const { broker, page, proxy, again } = await start();
  const topic = "/default/outage";
  await publish(page, { topic, text: "before" });
  await proxy.end();
  const result = await publish(page, { text: "meanwhile", seconds: "3" });
  expect(result).toMatch(/^TIMEOUT – .* – (not-sent|unknown)$/);
  expect(result).toContain(
    "browsers do not report the cause (see the browser console); possible causes: the server is unavailable",
  );
  await again();
  expect(await publish(page, { text: "after", seconds: "20" })).toContain("acknowledged");
  expect(broker.messages(topic).map(({ text }) => text)).toEqual(["before", "after"]);
});

test('the example started by "npm run page" works without Envoy', async () => {
  const child = spawn("node", ["examples/browser/serve.ts"], { env: { ...process.env, PORT: "0" }, stdio: "pipe" });
  onTestFinished(() => void child.kill("SIGTERM"));
  const line = await new Promise<string>((resolve, reject) => {
    let text = "";
    const collect = (chunk: Buffer) => {
      text += chunk;
      if (text.includes("publishes to")) {
        resolve(text);
      }
    };
    child.stdout.on("data", collect);
    child.stderr.on("data", collect);
    child.once("close", (code) => reject(new Error(`the server exited with code ${code}: ${text}`)));
  });
  const page = await open(line.slice(0, line.indexOf(" ")));
  expect(await publish(page, {})).toMatch(/^acknowledged in \/default\/page as message 1 of page/);
});
