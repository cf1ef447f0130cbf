import { startBroker } from "@danube-messaging/client/testing";
import { EdgeRuntime } from "edge-runtime";
import { expect, onTestFinished, test } from "vitest";
import { bundle, withEntry } from "../../support/bundle.ts";
import { pem } from "../../support/pem.ts";
import { openPage, startBrowser } from "./browsers.ts";
import { startSite } from "./site.ts";

// `startBroker({ web: true })`, without Envoy.

const script = new URL("round-trip-page.ts", import.meta.url);
const texts = ["a", "b", "c", "d"];

test.for([
  ["without TLS", undefined],
  ["with TLS", { cert: pem("server.pem"), key: pem("server.key") }],
] as const)("a page publishes and subscribes through the embedded gateway %s", async ([, tls]) => {
  await using broker = await startBroker({ brokers: 3, web: true, tls });
  const site = await startSite((await bundle(script, "browser", withEntry("web-full"))).code, { tls: Boolean(tls) });
  onTestFinished(site.close);
  const browser = await startBrowser();
  onTestFinished(browser.close);
  const { page, uncaught } = await openPage(await browser.open(), site.origin);

  const url = String(broker.webUrl);
  expect(new URL(url).protocol).toBe(tls ? "https:" : "http:");
  expect(await page.evaluate(([url, texts]) => roundTrip(url, texts), [url, texts] as const)).toEqual(texts);
  expect(uncaught).toEqual([]);
});

test("an edge function publishes and subscribes through the embedded gateway", async () => {
  await using broker = await startBroker({ brokers: 3, web: true });
  const runtime = new EdgeRuntime({ initialCode: (await bundle(script, "edge-light", withEntry("web-full"))).code });
  const call = `roundTrip(${JSON.stringify(broker.webUrl)}, ${JSON.stringify(texts)})`;
  expect([...(await runtime.evaluate<Promise<string[]>>(call))]).toEqual(texts);
});
