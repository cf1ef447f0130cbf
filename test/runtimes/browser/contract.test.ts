import { startBroker } from "@danube-messaging/client/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import { versionOf } from "../../../src/testing/versions/generations.ts";
import { isConcurrent, portableCases } from "../../contract/all-cases.ts";
import { casesFor, type Fixture } from "../../contract/fixture.ts";
import { bundle, withEntry } from "../../support/bundle.ts";
import { freePort, startGrpcWebEnvoy } from "../../support/external-programs.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { openPage, startBrowser } from "./browsers.ts";
import { startSite } from "./site.ts";

// Runs the contract suite in a browser against a three-broker cluster behind Envoy with TLS.

const generation = "0.19";

const found = (specifier: string) => new URL(import.meta.resolve(specifier));
/** The browser modules of avsc, and polyfills for the Node APIs that they use. */
const forAvsc = {
  avsc: found("avsc/etc/browser/avsc-types.js"),
  crypto: found("avsc/etc/browser/lib/crypto.js"),
  util: new URL("node-for-avsc.ts", import.meta.url),
  buffer: found("buffer/"),
};

const closing: (() => Promise<unknown>)[] = [];
let page: Page;
let uncaught: string[];
let fixture: Fixture;

beforeAll(async () => {
  const port = await freePort();
  const url = `https://127.0.0.1:${port}`;
  const broker = await startBroker({ generation, brokers: 3, connectUrl: url });
  closing.push(() => broker.close());
  const { code } = await bundle(new URL("contract-page.ts", import.meta.url), "browser", {
    ...withEntry("web-full"),
    ...forAvsc,
  });
  const site = await startSite(code);
  closing.push(site.close);
  const envoy = await startGrpcWebEnvoy(port, broker.urls, { origins: [site.origin], everyCall: true, tls: true });
  closing.push(envoy.end);
  const browser = await startBrowser();
  closing.push(browser.close);
  ({ page, uncaught } = await openPage(await browser.open(), site.origin));
  fixture = {
    urls: [url],
    brokerUrls: [...broker.urls],
    refusing: [`127.0.0.1:${await refusingPort()}`, `127.0.0.1:${await refusingPort()}`],
    broker: "embedded",
    transport: "auto",
  };
});

afterAll(async () => {
  for (const close of closing.splice(0).reverse()) {
    await close();
  }
});

/** These cases make many requests. In Firefox, which reports each one to Playwright, they starve one another. */
const runsAlone = (name: string) => inject("run").browser === "firefox" && /^key-shared|during publishing/.test(name);

for (const { name } of casesFor(portableCases, versionOf(generation))) {
  test(name, { concurrent: isConcurrent(name) && !runsAlone(name) }, async () => {
    const failure = await page.evaluate(([name, fixture]) => runContractCase(name, fixture), [name, fixture] as const);
    expect(failure).toBe(undefined);
  });
}

test("the page throws no uncaught errors", () => {
  expect(uncaught).toEqual([]);
});
