import { startBroker } from "@danube-messaging/client/testing";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import { isConcurrent, portableCases } from "../../contract/all-cases.ts";
import type { Fixture } from "../../contract/fixture.ts";
import { shareOf } from "../../contract/share.ts";
import { bundle, withEntry } from "../../support/bundle.ts";
import { freePort, startGrpcWebEnvoy } from "../../support/external-programs.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { openScriptPage, type ScriptPage } from "./script-page.ts";
import { startSite } from "./site.ts";

// Runs the contract suite in a browser against a three-broker cluster behind Envoy with TLS.

const found = (specifier: string) => new URL(import.meta.resolve(specifier));
/** The browser modules of avsc, and polyfills for the Node APIs that they use. */
const forAvsc = {
  avsc: found("avsc/etc/browser/avsc-types.js"),
  crypto: found("avsc/etc/browser/lib/crypto.js"),
  util: new URL("node-for-avsc.ts", import.meta.url),
  buffer: found("buffer/"),
};

const closing: (() => Promise<unknown>)[] = [];
let page: ScriptPage;
let fixture: Fixture;

beforeAll(async () => {
  const port = await freePort();
  const url = `https://127.0.0.1:${port}`;
  const broker = await startBroker({ brokers: 3, connectUrl: url });
  closing.push(() => broker.close());
  const { code } = await bundle(new URL("contract-page.ts", import.meta.url), "browser", {
    ...withEntry("web-full"),
    ...forAvsc,
  });
  const site = await startSite(code);
  closing.push(site.close);
  const envoy = await startGrpcWebEnvoy(port, broker.urls, { origins: [site.origin], everyCall: true, tls: true });
  closing.push(envoy.end);
  page = await openScriptPage(site.origin);
  closing.push(page.close);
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

for (const { name } of shareOf(portableCases, inject("run"))) {
  test(name, { concurrent: isConcurrent(name) }, async () => {
    const failure = await page.evaluate(`runContractCase(${JSON.stringify(name)}, ${JSON.stringify(fixture)})`);
    expect(failure).toBe(undefined);
  });
}

test("the page throws no uncaught errors", () => {
  expect(page.uncaught).toEqual([]);
});

test("failed cases and uncaught errors reach the test", async () => {
  expect(await page.evaluate('runContractCase("none")')).toContain("unknown contract case");
  await page.evaluate(
    `document.head.append(Object.assign(document.createElement("script"), { text: "Promise.reject(new Error('planted'))" }))`,
  );
  await expect.poll(() => page.uncaught.join()).toContain("planted");
});
