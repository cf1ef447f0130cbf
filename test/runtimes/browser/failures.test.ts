import { createServer, type OutgoingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import type { BrowserContext, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { bundle } from "../../support/bundle.ts";
import { freePort, type GrpcWebOptions, startEnvoy, startGrpcWebEnvoy } from "../../support/external-programs.ts";
import { type Browser, browserName, openPage, startBrowser } from "./browsers.ts";
import type { PublishJob, PublishResult } from "./failures-page.ts";
import { type Site, startSite } from "./site.ts";

// Covers the errors for a misconfigured proxy, and what happens to messages when the page closes or goes offline.

const topic = "/default/page";
/** Long enough for a browser on a busy machine to fail a first request, and for NO_BROKER_ANSWERS, which takes 1.5 s. */
const failureMs = 3_000;
const finalCleanups: (() => Promise<unknown>)[] = [];
let browser: Browser;
let context: BrowserContext;
let site: Site;
let secureSite: Site;

async function closeAll(all: (() => Promise<unknown>)[]): Promise<void> {
  for (const close of all.splice(0).reverse()) {
    await close();
  }
}

beforeAll(async () => {
  const { code } = await bundle(new URL("failures-page.ts", import.meta.url), "browser");
  site = await startSite(code);
  secureSite = await startSite(code, { tls: true });
  browser = await startBrowser();
  context = await browser.open();
  finalCleanups.push(site.close, secureSite.close, browser.close);
});
afterAll(() => closeAll(finalCleanups));

/** Starts a three-broker cluster behind Envoy. `advertisedUrlOf` returns the proxy URL that the brokers advertise. */
async function cluster(options: GrpcWebOptions = {}, advertisedUrlOf = (port: number) => `http://127.0.0.1:${port}`) {
  const port = await freePort();
  const url = advertisedUrlOf(port);
  const broker = await startBroker({ brokers: 3, connectUrl: url });
  onTestFinished(() => broker.close());
  const envoy = await startGrpcWebEnvoy(port, broker.urls, {
    origins: [site.origin, secureSite.origin],
    ...options,
  });
  onTestFinished(envoy.end);
  return { broker, url };
}

async function open(origin = site.origin, browserContext = context): Promise<Page> {
  const { page, uncaught } = await openPage(browserContext, origin);
  onTestFinished(async () => {
    await page.close();
    expect(uncaught).toEqual([]);
  });
  return page;
}

const publishIn = (page: Page, job: Partial<PublishJob> & { url: string }): Promise<PublishResult> =>
  page.evaluate((job) => publish(job), { topic, texts: ["a"], ...job });

const textsAt = (broker: EmbeddedBroker) => broker.messages(topic).map(({ text }) => text);

describe("failures for which the browser reports no reason", () => {
  const fetchError = { Chromium: "Failed to fetch", Firefox: "NetworkError when attempting to fetch resource." };
  const origins = (site: Site) => `its CORS settings do not allow the origin ${site.origin}`;

  test("times out and warns about CORS if the proxy does not allow the page's origin", async () => {
    const { url } = await cluster({ origins: ["https://page.test"] });
    const { code, words, warnings } = await publishIn(await open(), { url, timeoutMs: failureMs });
    expect(code).toBe("TIMEOUT");
    expect(words).toContain(
      `no response from ${url} (${fetchError[browserName]}); browsers do not report the cause (see the browser console); possible causes: the server is unavailable, `,
    );
    expect(words).toContain(origins(site));
    expect(warnings.toSorted()).toEqual([
      expect.stringMatching(/^BROKER_SILENT: .* \(see the browser console\); possible causes: /),
      expect.stringMatching(/^NO_BROKER_ANSWERS: /),
    ]);
  });

  test("suggests a gRPC-Web proxy if the server does not support gRPC-Web", async () => {
    const port = await freePort();
    const broker = await startBroker({ brokers: 3, connectUrl: `http://127.0.0.1:${port}` });
    onTestFinished(() => broker.close());
    const envoy = await startEnvoy(port, broker.urls);
    onTestFinished(envoy.end);
    for (const url of [`http://127.0.0.1:${port}`, broker.urls[0] as string, secureSite.origin]) {
      const { code, words } = await publishIn(await open(), { url, timeoutMs: failureMs });
      expect(code).toBe("TIMEOUT");
      expect(words).toContain("it is not an Envoy proxy with gRPC-Web (see examples/edge/envoy.yaml)");
      expect(words).toContain(origins(site));
    }
    expect(broker.topics()).toEqual([]);
  });

  test("mentions mixed content in the error if an HTTPS page calls an HTTP proxy", async () => {
    const { url } = await cluster({}, (port) => `http://proxy.test:${port}`);
    const { code, words } = await publishIn(await open(secureSite.origin), { url, timeoutMs: failureMs });
    expect(code).toBe("TIMEOUT");
    expect(words).toContain(`${origins(secureSite)}, or an https page cannot call an http URL`);
    // The same call succeeds from an http page, so mixed content is the only cause.
    expect(await publishIn(await open(site.origin), { url, timeoutMs: 20_000 })).toMatchObject({ sent: 1 });
  });

  test("mentions an untrusted certificate as a possible cause of a failed call", async () => {
    const { url } = await cluster({ tls: true }, (port) => `https://127.0.0.1:${port}`);
    const untrusting = await browser.open({ trusts: false });
    onTestFinished(() => untrusting.close());
    const { code, words } = await publishIn(await open(site.origin, untrusting), { url, timeoutMs: failureMs });
    expect(code).toBe("TIMEOUT");
    expect(words).toContain("or its certificate is not trusted");
    expect(await publishIn(await open(), { url, timeoutMs: 20_000 })).toMatchObject({ sent: 1 });
  });
});

describe("invalid gRPC-Web responses", () => {
  interface FakeResponse {
    status?: number;
    header?: OutgoingHttpHeaders;
    body?: Uint8Array | string;
  }

  /** Starts a server that allows every origin and returns this response to every call. Returns its URL. */
  async function serveResponse({ status = 200, header = {}, body = "" }: FakeResponse): Promise<string> {
    const cors = Object.fromEntries(["origin", "headers"].map((suffix) => [`access-control-allow-${suffix}`, "*"]));
    const server = createServer(({ method }, response) => {
      if (method === "OPTIONS") {
        response.writeHead(204, cors).end();
      } else {
        response.writeHead(status, { "content-type": "application/grpc-web+proto", ...cors, ...header }).end(body);
      }
    });
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    onTestFinished(async () => {
      server.closeAllConnections();
      server.close();
    });
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  const message = [0, 0, 0, 0, 0];

  test.each<[string, FakeResponse, RegExp]>([
    [
      "fails with PROTOCOL on an HTML response",
      { header: { "content-type": "text/html" }, body: "<p>welcome" },
      /responded with text\/html instead of gRPC-Web; check that the server is an Envoy proxy with the grpc_web filter/,
    ],
    [
      "fails with PROTOCOL on HTTP 415 from a proxy without the grpc_web filter",
      { status: 415 },
      /responded with HTTP 415 instead of gRPC-Web; check that the server is an Envoy proxy with the grpc_web filter/,
    ],
    [
      "fails with PROTOCOL on a redirect",
      { status: 302, header: { location: "https://elsewhere.test/" } },
      /responded with a redirect, which is not followed/,
    ],
    [
      "fails with PROTOCOL on a truncated trailer",
      { body: Uint8Array.from([...message, 0x80, 0, 0, 0, 15, 65, 66]) },
      /has a truncated trailer; a proxy may have cut it off/,
    ],
    [
      "fails with PROTOCOL on an oversized frame",
      { body: Uint8Array.of(0, 0x7f, 0, 0, 0) },
      /has a message of 2130706432 bytes, which exceeds the limit of \d+ bytes/,
    ],
  ])("%s", async (_name, response, pattern) => {
    const result = await publishIn(await open(), { url: await serveResponse(response), timeoutMs: 30_000 });
    expect(result).toMatchObject({ code: "PROTOCOL", words: expect.stringMatching(pattern) });
  });
});

describe("a page with messages in flight", () => {
  test("publishes 1,000 concurrent messages without loss or duplicates", async () => {
    const { broker, url } = await cluster();
    const texts = Array.from({ length: 1_000 }, (_, i) => `${i}`);
    const page = await open();
    expect(await publishIn(page, { url, texts, order: "none", timeoutMs: 60_000 })).toMatchObject({ sent: 1_000 });
    expect(textsAt(broker).sort()).toEqual([...texts].sort());
    const batch = texts.slice(0, 100);
    expect(await publishIn(page, { url, texts: batch, topic: `${topic}-2`, timeoutMs: 60_000 })).toMatchObject({
      sent: 100,
    });
    expect(broker.messages(`${topic}-2`).map(({ text }) => text)).toEqual(batch);
  });

  test("publishes pending messages when the device comes back online", async () => {
    const { broker, url } = await cluster();
    const page = await open();
    await publishIn(page, { url, texts: ["before"], timeoutMs: 20_000 });
    await context.setOffline(true);
    onTestFinished(() => context.setOffline(false));
    const result = await publishIn(page, { url, texts: ["given up"], timeoutMs: failureMs });
    expect(result).toMatchObject({ code: "TIMEOUT", words: expect.stringContaining("this device is offline") });
    const waiting = publishIn(page, { url, texts: ["kept"], timeoutMs: 60_000 });
    await context.setOffline(false);
    expect(await waiting).toMatchObject({ sent: 1 });
    expect(textsAt(broker)).toEqual(["before", "kept"]);
  });

  test("leaves no gaps in the published messages if the page navigates away", async () => {
    const { broker, url } = await cluster();
    const page = await open();
    const texts = Array.from({ length: 2_000 }, (_, i) => `${i}`);
    const sending = publishIn(page, { url, texts, timeoutMs: 60_000 }).catch((error: Error) => error.message);
    await expect.poll(() => textsAt(broker).length, { timeout: 30_000 }).toBeGreaterThan(10);
    await page.goto("about:blank");
    expect(await sending).toMatch(/Execution context was destroyed|navigation/);
    const arrived = textsAt(broker);
    expect(arrived).toEqual(texts.slice(0, arrived.length));
    expect(arrived.length).toBeLessThan(texts.length);
    // The next page can still publish.
    expect(await publishIn(await open(), { url, texts: ["next"], timeoutMs: 20_000 })).toMatchObject({ sent: 1 });
  });
});
