import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { httpGet } from "../../../src/transport/dial/http1-get.ts";
import { dialNode } from "../../../src/transport/dial/node.ts";

async function get(response: string, signal?: AbortSignal): Promise<string> {
  const server = createServer((socket) =>
    socket.on("error", () => {}).once("data", () => response && socket.end(response)),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/metrics`;
  return httpGet(dialNode, url, {
    proxy: undefined,
    connectTimeoutMs: 20_000,
    responseTimeoutMs: 20_000,
    maxBytes: 200,
    signal,
  });
}

test.each([
  ["a length", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\ncafé"],
  ["the end of the connection", "HTTP/1.0 200 OK\r\n\r\ncafé"],
  ["chunks", "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2;name=value\r\nca\r\n3\r\nfé\r\n0\r\n\r\n"],
])("reads a body that is delimited by %s", async (_, response) => {
  expect(await get(response)).toBe("café");
});

test.each([
  ["HTTP/1.1 302 Found\r\nLocation: /elsewhere\r\n\r\n", "HTTP 302"],
  ["SSH-2.0\r\n", "not HTTP/1"],
  ["HTTP/1.1 200 OK\r\nContent-Le", "incomplete"],
  ["HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nshort", "incomplete"],
  ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nca\r\n", "incomplete"],
  ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-4\r\nca\r\n", "incomplete"],
  [`HTTP/1.1 200 OK\r\n\r\n${"x".repeat(200)}`, "exceeds 200 bytes"],
])("rejects %j", async (response, message) => {
  await expect(get(response)).rejects.toThrow(message);
});

test("ends when its signal aborts", async () => {
  await expect(get("", AbortSignal.timeout(100))).rejects.toThrow(/canceled|timeout/);
});
