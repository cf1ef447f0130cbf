import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { startBroker } from "@danube-messaging/client/testing";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { bundle } from "../bundle.ts";
import { refusingPort } from "../refusing-port.ts";
import type { Answer } from "./publisher.ts";
import { pem, serveWorker, type Worker } from "./workerd.ts";

// What a Worker is told of calls over fetch that fail. (That the rest works over it: the contract suite, through Envoy.)

let worker: Worker;
const closing: (() => unknown)[] = [];

beforeAll(async () => {
  // The small entry for Workers has no fetch.
  const { code } = await bundle(new URL("publisher.ts", import.meta.url), "workerd");
  worker = await serveWorker(code);
});

afterAll(() => worker.close());

afterEach(async () => {
  await Promise.all(closing.splice(0).map((close) => close()));
  expect(await worker.problems()).toEqual([]);
});

async function failureAt(url: string) {
  const options = { brokers: url, transport: "fetch" as const };
  const { error } = await worker.ask<Answer>({
    options,
    producer: { topic: "/default/t" },
    messages: [],
    onlyReady: true,
  });
  return `${error?.code}: ${error?.message}`;
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  closing.push(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("nobody there: UNAVAILABLE, with what it may be, and nothing of pages", async () => {
  const url = `http://127.0.0.1:${await refusingPort()}`;
  const failure = await failureAt(url);
  expect(failure).toMatch(/^UNAVAILABLE: .* may be away, or be no Envoy with gRPC-Web/);
  expect(failure).toContain(`${url} gave no answer`);
  expect(failure).not.toMatch(/CORS|browser|page/);
});

test("a broker, which wants an Envoy in front of it", async () => {
  const broker = await startBroker();
  closing.push(broker.close);
  expect(await failureAt(broker.urls[0] as string)).toMatch(/^UNAVAILABLE: .* be no Envoy with gRPC-Web/);
});

test("a certificate that is not trusted", async () => {
  // By an authority that is trusted, for another host.
  const broker = await startBroker({ tls: { cert: pem("client.pem"), key: pem("client.key") } });
  closing.push(broker.close);
  expect(await failureAt(broker.urls[0] as string)).toMatch(/^UNAVAILABLE: .* have a certificate that is not trusted/);
});

test("a web server that is no proxy", async () => {
  const url = await serve((_, response) => response.setHeader("content-type", "text/html").end("<p>hello</p>"));
  expect(await failureAt(url)).toMatch(/^PROTOCOL: .* in text\/html instead of gRPC-Web/);
});

test("one that would send the call elsewhere is not followed", async () => {
  let followed = 0;
  const elsewhere = await serve((_, response) => response.end(String(++followed)));
  const url = await serve((_, response) => response.writeHead(307, { location: elsewhere }).end());
  expect(await failureAt(url)).toMatch(
    /^PROTOCOL: .* answered with HTTP 307 \(a redirect to .*, which is not followed\)/,
  );
  expect(followed).toBe(0);
});

test("an answer that is broken off", async () => {
  const url = await serve((_, response) => {
    response.writeHead(200, { "content-type": "application/grpc-web+proto" }).write(Uint8Array.of(0, 0));
    setTimeout(() => response.destroy(), 50);
  });
  expect(await failureAt(url)).toMatch(/^UNAVAILABLE: .*the answer of .* was broken off/);
});
