import { startBroker } from "@danube-messaging/client/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { bundle, withEntry } from "../../support/bundle.ts";
import { type Browser, browserName, openPage, startBrowser } from "./browsers.ts";
import { type Site, startSite } from "./site.ts";

// Firefox resolves `fetch` only at the first byte of the body, which the stream of a quiet topic does not send.

const topic = "/default/news";
const rpc = "ReceiveMessages";
let browser: Browser;
let site: Site;

beforeAll(async () => {
  const { code } = await bundle(new URL("streams-page.ts", import.meta.url), "browser", withEntry("web-full"));
  [site, browser] = await Promise.all([startSite(code), startBrowser()]);
});
afterAll(() => Promise.all([site.close(), browser.close()]));

async function start(origin = site.origin) {
  const broker = await startBroker({ web: { origins: [origin] } });
  onTestFinished(broker.close);
  await broker.createTopic(topic, { dispatch: "non-reliable" });
  const context = await browser.open();
  const { page, uncaught } = await openPage(context, origin);
  onTestFinished(async () => {
    await context.close();
    expect(uncaught).toEqual([]);
  });
  const url = String(broker.webUrl);
  const subscribe = () => page.evaluate(([url, topic]) => subscribeTo(url, topic), [url, topic] as const);
  return { broker, page, url, subscribe, next: () => page.evaluate(() => nextText()) };
}

test("a message that is published right after subscribe arrives, although the stream was slow to open", async () => {
  const { broker, subscribe, next } = await start();
  broker.fault({ rpc, delayMs: 500, times: Number.POSITIVE_INFINITY });
  expect(await subscribe()).toBe(undefined);
  await broker.publish(topic, "first");
  expect(await next()).toBe("first");
  // Only Firefox needs a second call, to find out that the stream is open.
  expect(broker.calls(rpc)).toBe(browserName === "Firefox" ? 2 : 1);
});

test.for([0, 1_000])("a stream that is refused after %i ms fails the subscription", async (delayMs) => {
  const { broker, subscribe, next } = await start();
  const refusal = { rpc, code: 7, message: "denied" } as const;
  broker.fault({ ...refusal, delayMs, times: 1 });
  broker.fault({ ...refusal, times: Number.POSITIVE_INFINITY });
  expect((await subscribe()) ?? (await next())).toBe("PERMISSION_DENIED");
});

test("a page without TLS subscribes and makes a request", async () => {
  const { page, url } = await start(site.origin.replace("127.0.0.1", "page.test"));
  expect(await page.evaluate(() => [isSecureContext, "randomUUID" in crypto])).toEqual([false, false]);
  expect(await page.evaluate((url) => echo(url, "hello"), url)).toBe("hello");
});
