import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { createNodeTransport } from "../../../../src/transport/node/transport.ts";
import { read } from "../../../support/stream-reader.ts";

// After "reset" the client retries the call a few times. After "lost" it looks for another broker.
test.each<[what: string, kind: string, end: (stream: ServerHttp2Stream) => void]>([
  ['reports RST_STREAM with CANCEL as "reset"', "reset", (stream) => stream.close(8)],
  ['reports RST_STREAM with INTERNAL_ERROR as "reset"', "reset", (stream) => stream.close(2)],
  ['reports a closed connection as "lost"', "lost", ({ session }) => session?.destroy()],
])("%s", async (_, kind, end) => {
  const server = createServer();
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => {});
    end(stream);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const transport = createNodeTransport(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {});
  try {
    const reader = read(transport);
    await reader.ended;
    expect(reader.events).toEqual([kind]);
  } finally {
    transport.close();
    server.close();
  }
});

describe("cases in which connect-node's session manager crashes or hangs", () => {
  const frame = (type: number, stream: number, payload: number[], flags = 0) =>
    Uint8Array.of(0, 0, payload.length, type, flags, 0, 0, 0, stream, ...payload);
  const uint32 = (value: number) => [0, 0, 0, value];
  const settings = frame(4, 0, []);

  /** Starts a call without a time limit to a server that runs `misbehave` once the request has arrived. */
  async function callTo(misbehave: (socket: Socket) => void) {
    const server = createTcpServer((socket) => {
      socket.on("error", () => {}).write(settings);
      socket.once("data", () => setTimeout(misbehave, 100, socket));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const transport = createNodeTransport(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {});
    onTestFinished(() => {
      transport.close();
      server.close();
    });
    const reader = read(transport);
    await reader.ended;
    return { transport, events: reader.events };
  }

  test("close() after an invalid frame throws no uncaught exception", { timeout: 10_000 }, async () => {
    const { transport, events } = await callTo((socket) => socket.write(frame(0, 0, [1, 2, 3])));
    transport.close();
    // Vitest fails the run for an uncaught exception.
    await new Promise((resolve) => setTimeout(resolve, 100));
    expect(events).toEqual(["lost"]);
  });

  test("RST_STREAM(NO_ERROR) before a response fails the call", { timeout: 10_000 }, async () => {
    expect((await callTo((socket) => socket.write(frame(3, 1, uint32(0))))).events).toEqual(["reset"]);
  });

  test("GOAWAY followed by a TCP reset fails the call", { timeout: 10_000 }, async () => {
    const { events } = await callTo((socket) => {
      socket.write(frame(7, 0, [...uint32(1), ...uint32(0)]));
      setTimeout(() => socket.resetAndDestroy(), 50);
    });
    expect(events).toEqual(["lost"]);
  });

  test("treats a call as unsent if GOAWAY excludes its stream", { timeout: 10_000 }, async () => {
    const { events } = await callTo((socket) => socket.write(frame(7, 0, [...uint32(0), ...uint32(0)])));
    expect(events).toEqual(["refused"]);
  });
});

test("treats a call to a closed port as never sent", async () => {
  const server = createTcpServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await once(server.close(), "close");
  const reader = read(createNodeTransport(url, {}));
  await reader.ended;
  expect(reader.events).toEqual(["unreachable"]);
});

test("resets canceled calls in batches of 16", async () => {
  let streamCount = 0;
  let reset = 0;
  const server = createServer().on("stream", (stream: ServerHttp2Stream) => {
    streamCount++;
    stream.on("error", () => {}).once("aborted", () => reset++);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const transport = createNodeTransport(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {});
  onTestFinished(() => {
    transport.close();
    server.close();
  });
  const readers = Array.from({ length: 50 }, () => read(transport));
  await expect.poll(() => streamCount).toBe(50);
  for (const { stream } of readers) {
    stream.cancel();
  }
  await expect.poll(() => reset).toBe(16);
  await new Promise((resolve) => setTimeout(resolve, 200));
  expect(reset).toBe(16);
});
