import { once } from "node:events";
import { type ClientHttp2Stream, connect, constants, type IncomingHttpHeaders } from "node:http2";
import { connect as connectTcp } from "node:net";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { scheduleNextTick } from "../../../src/testing/http2/connection.ts";
import { headerOf, type RequestHandler } from "../../../src/testing/http2/exchange.ts";
import { createHttp2Server } from "../../../src/testing/server/server.ts";
import { createFrameWriter } from "../../../src/transport/http2/frame-writer.ts";
import { createEncoder } from "../../../src/transport/http2/hpack/encoder.ts";

const path = "/danube.Test/Call";
const ok = [":status", "200"];

async function serve(handler: RequestHandler): Promise<number> {
  const server = createHttp2Server({ host: "127.0.0.1", port: 0, tls: undefined, handler });
  await server.start();
  onTestFinished(() => server.stop());
  return server.port();
}

/** Connects a node:http2 client to a new server. */
async function client(handler: RequestHandler, settings = {}) {
  const session = connect(`http://127.0.0.1:${await serve(handler)}`, { settings });
  session.on("error", () => {});
  onTestFinished(() => session.destroy());
  const request = (body: Uint8Array = new Uint8Array(0), fields = {}): ClientHttp2Stream => {
    const stream = session.request({ ":method": "POST", ":path": path, ...fields });
    stream.on("error", () => {});
    stream.end(body);
    return stream;
  };
  return { session, request };
}

/** Returns bytes in a pattern that reveals reordered chunks. */
function bytes(length: number): Uint8Array {
  const all = new Uint8Array(length);
  for (let i = 0; i < length; i++) {
    all[i] = i * 31 + (i >> 8) * 7;
  }
  return all;
}

test("echoes a body that is larger than the flow-control windows", async () => {
  const { request } = await client((exchange) => {
    exchange.respond(ok);
    exchange.write(exchange.body);
    exchange.end(["x-length", String(exchange.body.length), "x-path", exchange.path]);
  });
  const sent = bytes(3_000_000);
  const stream = request(sent);
  const trailers = once(stream, "trailers") as Promise<[IncomingHttpHeaders]>;
  expect((await buffer(stream)).equals(sent)).toBe(true);
  expect((await trailers)[0]).toMatchObject({ "x-length": "3000000", "x-path": path });
});

test("matches out-of-order responses to concurrent requests", async () => {
  const waiting: (() => void)[] = [];
  const { request } = await client((exchange) => {
    waiting.push(() => {
      exchange.respond([...ok, "x-id", headerOf(exchange, "x-id") as string]);
      exchange.write(exchange.body);
      exchange.end(["x-end", "1"]);
    });
    if (waiting.length === 300) {
      for (const respond of waiting.reverse()) {
        respond();
      }
    }
  });
  const responses = Array.from({ length: 300 }, async (_, i) => {
    const stream = request(Buffer.from(`body ${i}`), { "x-id": String(i) });
    const [[headers], body] = await Promise.all([once(stream, "response"), buffer(stream)]);
    return `${headers["x-id"]} ${body}`;
  });
  expect(await Promise.all(responses)).toEqual(responses.map((_, i) => `${i} body ${i}`));
});

test("applies backpressure to an unread stream without blocking other streams", async () => {
  const writeResults: boolean[] = [];
  const onSent = vi.fn();
  const { request } = await client(
    (exchange) => {
      exchange.respond(ok);
      if (headerOf(exchange, "x-long")) {
        exchange.onSent = onSent;
        writeResults.push(exchange.write(bytes(10_000)), exchange.write(bytes(30_000)), exchange.write(bytes(30_000)));
        onSent.mockClear();
      } else {
        exchange.end(["x-end", "1"]);
      }
    },
    { initialWindowSize: 20_000 },
  );
  const long = request(undefined, { "x-long": "1" });
  await once(long, "response");
  expect(writeResults).toEqual([true, false, false]);
  await once(request().resume(), "end");
  expect(onSent).not.toHaveBeenCalled();
  let length = 0;
  long.on("data", (chunk: Buffer) => (length += chunk.length));
  await expect.poll(() => [length, onSent.mock.calls.length]).toEqual([70_000, 1]);
});

test("notifies the handler when the client resets the stream or disconnects", async () => {
  const disconnected: string[] = [];
  const { session, request } = await client((exchange) => {
    exchange.respond(ok);
    exchange.onAbort = () => disconnected.push(`${headerOf(exchange, "x-id")} ${exchange.isEnded()}`);
  });
  const [first, second] = ["first", "second"].map((id) => request(undefined, { "x-id": id }));
  await Promise.all([once(first as ClientHttp2Stream, "response"), once(second as ClientHttp2Stream, "response")]);
  first?.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => disconnected).toEqual(["first true"]);
  session.destroy();
  await expect.poll(() => disconnected).toEqual(["first true", "second true"]);
});

test("reset() closes the stream, and cut() closes the connection", async () => {
  const { session, request } = await client((exchange) =>
    headerOf(exchange, "x-cut") ? exchange.dropConnection() : exchange.reset(),
  );
  const stream = request();
  await once(stream, "close");
  expect([stream.rstCode, session.destroyed]).toEqual([constants.NGHTTP2_CANCEL, false]);
  request(undefined, { "x-cut": "1" });
  await once(session, "close");
});

/** Sends raw bytes and returns everything that the server writes until it closes the connection. */
async function sendRaw(port: number, text: string): Promise<Buffer> {
  const socket = connectTcp(port, "127.0.0.1");
  socket.write(Buffer.from(text, "latin1"));
  return buffer(socket);
}

const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const settings = "\0\0\0\x04\0\0\0\0\0";

test.each([
  { what: "an even stream ID", frame: "\0\0\x04\x08\0\0\0\0\x02\0\0\0\x01", code: 1 },
  { what: "invalid HPACK in HEADERS", frame: "\0\0\x01\x01\x05\0\0\0\x01\xff", code: 9 },
  { what: "an oversized frame", frame: "\x01\0\0\0\0\0\0\0\x01", code: 6 },
])("sends GOAWAY and closes the connection on $what", async ({ frame, code }) => {
  const port = await serve(() => {});
  const response = await sendRaw(port, preface + settings + frame);
  const goaway = response.subarray(-17);
  expect([goaway[3], goaway.readUint32BE(13)]).toEqual([7, code]);
});

test("resets only the affected stream when request headers exceed the size limit", async () => {
  const paths: string[] = [];
  const port = await serve((exchange) => paths.push(exchange.path));
  const encoder = createEncoder({ maxTableSize: 0 });
  const sent: Uint8Array[] = [];
  const writer = createFrameWriter({ send: (bytes) => sent.push(bytes), isFlushed: () => false, schedule() {} });
  const head = [":method", "POST", ":path"];
  writer.headers(1, encoder.encode([...head, "/long", "x-long", "x".repeat(70_000)]), true, 16_384);
  writer.headers(3, encoder.encode([...head, "/short"]), true, 16_384);
  writer.flush();
  const notFrames = "\x01\0\0\0\0\0\0\0\x01";
  const response = await sendRaw(port, preface + settings + Buffer.concat(sent).toString("latin1") + notFrames);
  const enhanceYourCalm = [0, 0, 4, 3, 0, 0, 0, 0, 1, 0, 0, 0, 11];
  expect(response.includes(Buffer.from(enhanceYourCalm))).toBe(true);
  expect(paths).toEqual(["/short"]);
});

test("closes the connection on non-HTTP/2 data", async () => {
  const port = await serve(() => {});
  expect((await sendRaw(port, "GET / HTTP/1.1\r\nhost: x\r\n\r\n")).toString("latin1")).not.toContain("HTTP/1");
});

test("schedules responses even if process.nextTick is faked", async () => {
  const { nextTick } = process;
  const done = new Promise<void>((resolve) => {
    process.nextTick = () => {};
    scheduleNextTick(resolve);
  });
  process.nextTick = nextTick;
  await done;
});
