import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { startBroker } from "@danube-messaging/client/testing";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { bundle } from "../../support/bundle.ts";
import { pem } from "../../support/pem.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import type { PublishResult } from "./publisher.ts";
import { serveWorker, type Worker } from "./workerd.ts";

// Errors of the fetch transport in a Worker. The contract suite covers successful calls, through Envoy.

let worker: Worker;
const closing: (() => unknown)[] = [];

beforeAll(async () => {
  // Requires the full client: the publish-only build for Workers has no fetch transport.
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
  const { error } = await worker.request<PublishResult>({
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

test("reports a refused connection as UNAVAILABLE without browser-specific hints", async () => {
  const url = `http://127.0.0.1:${await refusingPort()}`;
  const failure = await failureAt(url);
  expect(failure).toMatch(/^UNAVAILABLE: .* the server is unavailable, or it is not an Envoy proxy with gRPC-Web/);
  expect(failure).toContain(`no response from ${url}`);
  expect(failure).not.toMatch(/CORS|browser|page/);
});

test("suggests an Envoy proxy when fetch connects directly to a broker", async () => {
  const broker = await startBroker();
  closing.push(broker.close);
  // workerd reports the HTTP/2 response or the closed connection, whichever it notices first.
  expect(await failureAt(broker.urls[0] as string)).toMatch(
    /^(PROTOCOL: .* requires|UNAVAILABLE: .* it is not) an Envoy proxy with gRPC-Web/,
  );
});

test("reports an untrusted certificate as the cause of a failed HTTPS call", async () => {
  // Issued by a trusted CA, but for another host.
  const broker = await startBroker({ tls: { cert: pem("client.pem"), key: pem("client.key") } });
  closing.push(broker.close);
  expect(await failureAt(broker.urls[0] as string)).toMatch(/^PROTOCOL: .* TLS handshake .* invalid peer certificate/);
});

test("fails with PROTOCOL on an HTML response", async () => {
  const url = await serve((_, response) => response.setHeader("content-type", "text/html").end("<p>hello</p>"));
  expect(await failureAt(url)).toMatch(/^PROTOCOL: .* responded with text\/html instead of gRPC-Web/);
});

test("does not follow HTTP redirects", async () => {
  let followed = 0;
  const otherServer = await serve((_, response) => response.end(String(++followed)));
  const url = await serve((_, response) => response.writeHead(307, { location: otherServer }).end());
  expect(await failureAt(url)).toMatch(
    /^PROTOCOL: .* responded with HTTP 307 \(a redirect to .*, which is not followed\)/,
  );
  expect(followed).toBe(0);
});

test("reports an interrupted response as UNAVAILABLE", async () => {
  const url = await serve((_, response) => {
    response.writeHead(200, { "content-type": "application/grpc-web+proto" }).write(Uint8Array.of(0, 0));
    setTimeout(() => response.destroy(), 50);
  });
  expect(await failureAt(url)).toMatch(/^UNAVAILABLE: .*the response from .* was interrupted/);
});
