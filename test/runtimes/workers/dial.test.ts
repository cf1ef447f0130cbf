import { type AddressInfo, createServer, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { pem } from "../../support/pem.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import type { DialResult, DialScript } from "./dial-worker.ts";
import { startWorker, type Worker } from "./workerd.ts";

// Tests the Workers byte stream in workerd, and the events that it emits for each connection outcome.

let worker: Worker;
const closing: (() => void)[] = [];

beforeAll(async () => {
  worker = await startWorker("dial-worker.ts");
});

afterAll(() => worker.close());

afterEach(async () => {
  for (const close of closing.splice(0)) {
    close();
  }
  expect(await worker.problems()).toEqual([]);
});

const dial = (dialing: DialScript) => worker.request<DialResult>(dialing);

/** Starts a server that calls `greet` for each connection. */
async function listen(greet: (socket: Socket) => void, certificate?: string): Promise<string> {
  const onSocket = (socket: Socket) => {
    socket.on("error", () => {});
    closing.push(() => socket.destroy());
    greet(socket);
  };
  const server = certificate
    ? createTlsServer({ cert: pem(`${certificate}.pem`), key: pem(`${certificate}.key`) }, onSocket)
    : createServer({ allowHalfOpen: true }, onSocket);
  server.on("tlsClientError", () => {});
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  closing.push(() => server.close());
  return `${certificate ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const echo = (socket: Socket) => void socket.pipe(socket);

test('emits a single "unreachable" error for a refused connection', async () => {
  const url = `http://127.0.0.1:${await refusingPort()}`;
  const result = await dial({ url, first: [10, 1_000_000] });
  expect(result.words).toEqual(["close unreachable"]);
  expect(result.failure).toMatch(/^cannot connect to http:\/\/127.0.0.1:\d+: [^()]*$/);
  expect(result.failure).toContain(url);
});

test("reports an unknown host as unreachable", async () => {
  expect((await dial({ url: "http://no-such-host.invalid:6650" })).words).toEqual(["close unreachable"]);
});

test("explains why connecting outside a request fails", async () => {
  expect(await dial({ url: "at start" })).toMatchObject({
    words: ["close unreachable"],
    failure: expect.stringMatching(/global scope/),
  });
});

test.each(["http", "https"])("exchanges bytes over %s and closes gracefully", async (scheme) => {
  const url = await listen(echo, scheme === "https" ? "server" : undefined);
  expect(await dial({ url, on: { open: [1], bytes: ["end"] } })).toEqual({
    words: ["open", "bytes \0", "close undefined"],
    writes: [true],
    taken: 1,
  });
});

test("buffers writes until the connection is open", async () => {
  const url = await listen(echo);
  const { words } = await dial({ url, first: [2], on: { bytes: ["destroy"] } });
  expect(words).toEqual(["open", "bytes \0\0", "close undefined"]);
});

test("connects to an IPv6 address", async () => {
  const server = createServer(echo);
  await new Promise<void>((resolve) => server.listen(0, "::1", resolve));
  closing.push(() => server.close());
  const url = `http://[::1]:${(server.address() as AddressInfo).port}`;
  expect((await dial({ url, first: [1], on: { bytes: ["destroy"] } })).words[0]).toBe("open");
});

test("reports a certificate host name mismatch as unreachable", async () => {
  const { words, failure } = await dial({ url: await listen(echo, "client"), first: [1] });
  expect([words, failure]).toEqual([
    ["close unreachable"],
    expect.stringMatching(/certificate .* issued for another host/),
  ]);
});

test("reports a TLS connection to a plaintext server as unreachable", async () => {
  const url = (await listen((socket) => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n"))).replace("http", "https");
  expect((await dial({ url, first: [1] })).words).toEqual(["close unreachable"]);
});

test("destroy() closes the connection without an error", async () => {
  const unresponsiveUrl = (await listen((socket) => socket.pause())).replace("http", "https");
  expect((await dial({ url: unresponsiveUrl, first: [1, "destroy", 1] })).words).toEqual(["close undefined"]);
  const url = await listen(() => {});
  expect((await dial({ url, on: { open: [1, "destroy", "destroy", "end", 1] } })).words).toEqual([
    "open",
    "close undefined",
  ]);
});

test("destroy() closes the connection before the request ends", async () => {
  const events: string[] = [];
  const url = await listen((socket) => socket.resume().on("end", () => events.push("end")));
  await dial({ url, on: { open: [1, "destroy"] }, lingerMs: 500 }).then(() => events.push("answer"));
  expect(events).toEqual(["end", "answer"]);
});

test('emits "close" without an error when the peer closes the connection', async () => {
  expect((await dial({ url: await listen((socket) => socket.end("bye")) })).words).toEqual([
    "open",
    "bytes bye",
    "close undefined",
  ]);
  // Closing with unread bytes would reset the connection.
  const url = await listen((socket) => socket.once("data", () => socket.destroy()));
  expect((await dial({ url, first: [9] })).words).toEqual(["open", "close undefined"]);
});

test('emits "close" when the peer resets the connection', async () => {
  const url = await listen((socket) => socket.once("data", () => socket.resetAndDestroy()));
  const { words } = await dial({ url, on: { open: [1] } });
  expect(words).toEqual(["open", expect.stringMatching(/^close (lost|undefined)$/)]);
});

test("closes the socket despite pending writes when the peer disconnects", async () => {
  const url = await listen((socket) => {
    socket.pause();
    setTimeout(() => socket.end("bye"), 50);
  });
  const { words, writes } = await dial({ url, on: { open: [30_000_000] } });
  expect([words, writes]).toEqual([["open", "bytes bye", "close undefined"], [false]]);
});

test("write() signals backpressure when the peer does not read", async () => {
  const url = await listen((socket) => socket.pause());
  const { words, writes } = await dial({ url, on: { open: [100_000, 100_000, 100_000, 30_000_000] }, withinMs: 300 });
  expect([words, writes]).toEqual([["open"], [true, true, false, false]]);
});

test('emits "drain" once after flushing buffered writes', async () => {
  let receivedBytes = 0;
  let changed = 0;
  const url = await listen((socket) => {
    socket.pause();
    setTimeout(() => socket.resume(), 100);
    socket.on("data", (bytes: Buffer) => {
      receivedBytes += bytes.length;
      changed += bytes.filter((byte) => byte !== 0).length;
    });
    socket.once("end", () => socket.end());
  });
  const on: DialScript["on"] = { open: [...Array(100).fill(100_000)], drain: [1_000, "end", 1_000] };
  const { words, writes, taken } = await dial({ url, on });
  expect(words).toEqual(["open", "drain", "close undefined"]);
  // Includes the write after end(), which is discarded. No buffer is released for reuse before it is sent.
  expect({ taken, changed }).toEqual({ taken: 102, changed: 0 });
  expect(writes.slice(0, 4)).toEqual([true, true, false, false]);
  // Neither the write after drain nor the discarded write after end() signals backpressure.
  expect([writes.slice(-2), receivedBytes]).toEqual([[true, true], 10_001_000]);
});

test("receives 30 MB sent in one burst", async () => {
  let sent = 0;
  const url = await listen((socket) => {
    for (let i = 0; i < 300; i++) {
      socket.write(Buffer.alloc(100_000, "x"));
    }
    socket.end(() => (sent = socket.bytesWritten));
  });
  const { words } = await dial({ url, withinMs: 20_000 });
  const length = words.reduce((sum, event) => sum + (event.startsWith("bytes ") ? event.length - 6 : 0), 0);
  expect([words[0], words.at(-1), length, sent]).toEqual(["open", "close undefined", 30_000_000, 30_000_000]);
});

test("keeps the data of 20 concurrent connections separate", async () => {
  const url = await listen(echo);
  const all = Array.from({ length: 20 }, (_, i) => dial({ url, first: [i + 1], on: { bytes: ["end"] } }));
  const events = (await Promise.all(all)).map((result) => result.words);
  expect(events).toEqual(events.map((_, i) => ["open", `bytes ${"\0".repeat(i + 1)}`, "close undefined"]));
});
