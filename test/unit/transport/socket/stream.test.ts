import { afterEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { toHeaders } from "../../../../src/transport/grpc/header-fields.ts";
import { createDecoder } from "../../../../src/transport/http2/hpack/decoder.ts";
import { streamingSocketTransport } from "../../../../src/transport/socket/stream.ts";
import { data, goaway, good, HEADERS, headers, join, ok, PING, ping, rst } from "../../../support/http2-frames.ts";
import { messageOf, read, type StreamReader } from "../../../support/stream-reader.ts";
import { type FakeLine, fakePeer, turn } from "./fake-peer.ts";
import { message, response, short } from "./test-unary.ts";

afterEach(() => void vi.useRealTimers());

function start() {
  const peer = fakePeer();
  return { ...peer, transport: streamingSocketTransport(peer.dial)("http://broker:1", {}) };
}

/** Sends bytes on a stream in maximum-size frames. */
function send(line: FakeLine, id: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; at += 16_384) {
    line.send(data(id, bytes.subarray(at, at + 16_384)));
  }
}

/** Returns the flow-control credit granted on a stream since the last call. */
async function widened(line: FakeLine, id: number): Promise<number> {
  await turn();
  const updates = line.sent().flatMap((text) => /^WINDOW (\d+) (\d+)$/.exec(text) ?? []);
  let sum = 0;
  for (let i = 0; i < updates.length; i += 3) {
    sum += Number(updates[i + 1]) === id ? Number(updates[i + 2]) : 0;
  }
  return sum;
}

describe("server streams", () => {
  test("delivers messages as they arrive", async () => {
    const { transport, accept } = start();
    const { events } = read(transport);
    const line = accept();
    line.send(headers(1, ok));
    expect(events).toEqual(["open"]);
    line.send(data(1, join(messageOf(3), messageOf(0))), data(1, messageOf(300)));
    expect(events).toEqual(["open", 3, 0, 300]);
    line.send(headers(1, good, true));
    expect(events).toEqual(["open", 3, 0, 300, "end"]);
  });

  test("sends each stream's own metadata, and no grpc-timeout", async () => {
    const { transport, accept } = start();
    read(transport, { header: new Headers({ authorization: "Bearer x" }) });
    read(transport);
    const line = accept();
    await turn();
    const requests = line.frames().filter(({ type }) => type === HEADERS);
    const decoder = createDecoder({ maxTableSize: 4_096, maxListSize: 65_536 });
    const fields = requests.map(({ payload }) => toHeaders(decoder.decode(payload, 0, payload.length)));
    expect(fields.map((header) => header.get("authorization"))).toEqual(["Bearer x", null]);
    expect(fields.map((header) => header.get("grpc-timeout"))).toEqual([null, null]);
    transport.close();
  });

  test("reassembles messages that are split in two at any offset", () => {
    const body = join(messageOf(3), messageOf(0), messageOf(200));
    for (let cut = 1; cut < body.length; cut++) {
      const { transport, accept } = start();
      const { events } = read(transport);
      accept().send(
        headers(1, ok),
        data(1, body.subarray(0, cut)),
        data(1, body.subarray(cut)),
        headers(1, good, true),
      );
      expect(events, `cut after ${cut} bytes`).toEqual(["open", 3, 0, 200, "end"]);
    }
  });

  test("delivers 10,000 messages", async () => {
    const { transport, accept } = start();
    const reader = read(transport);
    const line = accept();
    line.send(headers(1, ok));
    const dataFrame = data(1, messageOf(1_024));
    for (let i = 0; i < 10_000; i++) {
      line.send(dataFrame);
      // Let window updates go out, or the data would exceed the window.
      if (i % 100 === 0) {
        await turn();
      }
    }
    line.send(headers(1, good, true));
    expect(reader.events).toEqual(["open", ...Array(10_000).fill(1_024), "end"]);
  });

  type StreamEndCase = [name: string, frames: Uint8Array[], told: StreamReader["events"], failure: object];
  test.each<StreamEndCase>([
    ["without a status", [data(1, messageOf(1), true)], [1, "lost"], { message: /without a status/ }],
    ["without trailers or messages", [data(1, "", true)], ["lost"], { message: /without a status/ }],
    ["with an error", [headers(1, ["grpc-status", "14", "grpc-message", "going"], true)], ["status"], { status: 14 }],
    [
      "with a truncated message",
      [data(1, messageOf(9).subarray(0, 7)), headers(1, good, true)],
      ["garbled"],
      { message: /has a truncated message/ },
    ],
    [
      "with a truncated message and an error",
      [data(1, messageOf(9).subarray(0, 7)), headers(1, ["grpc-status", "5"], true)],
      ["status"],
      { status: 5 },
    ],
    ["with a reset", [data(1, messageOf(1)), rst(1, 8)], [1, "reset"], { message: /CANCEL/ }],
    ["with a compressed message", [data(1, join([1], messageOf(2).subarray(1)))], ["garbled"], {}],
    ["with an oversized message", [data(1, [0, 255, 255, 255, 255])], ["garbled"], { message: /4294967295/ }],
  ])("fails a stream that ends %s", (_, frames, expectedEvents, failure) => {
    const { transport, accept } = start();
    const reader = read(transport);
    accept().send(headers(1, ok), ...frames);
    expect(reader.events).toEqual(["open", ...expectedEvents]);
    const { message, ...rest } = failure as { message?: RegExp };
    expect(reader.failure).toMatchObject(rest);
    expect(reader.failure?.message).toMatch(message ?? /^/);
  });

  test.each<[name: string, frames: Uint8Array[], failure: object]>([
    ["a gRPC error status", [headers(1, [...ok, "grpc-status", "5"], true)], { kind: "status", status: 5 }],
    ["HTTP 503", [headers(1, [":status", "503"])], { kind: "status", status: 14 }],
    [
      "an HTML response",
      [headers(1, [":status", "200", "content-type", "text/html"]), data(1, "<html>")],
      { kind: "garbled" },
    ],
  ])("does not open a stream that is rejected with %s", async (_, frames, failure) => {
    const { transport, accept } = start();
    const reader = read(transport);
    accept().send(...frames);
    expect(reader.events).toHaveLength(1);
    expect(reader.failure).toMatchObject(failure);
  });

  test("ends a stream that has no messages", () => {
    const { transport, accept } = start();
    const { events } = read(transport);
    accept().send(headers(1, [...ok, ...good], true));
    expect(events).toEqual(["end"]);
  });

  test("cancel() resets the stream and stops delivering messages", async () => {
    const { transport, accept } = start();
    const { events, stream } = read(transport, { onMessage: (_, stream) => stream.cancel() });
    const line = accept();
    line.send(headers(1, ok), data(1, join(messageOf(1), messageOf(2))), headers(1, good, true));
    await turn();
    stream.cancel();
    await turn();
    expect(events).toEqual(["open", 1]);
    expect(line.sent().filter((text) => text.startsWith("RST"))).toEqual(["RST 1 8"]);
  });

  test("fails open and new streams after close(), and leaves no timers", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
    const { transport, accept } = start();
    const open = read(transport);
    const line = accept();
    line.send(headers(1, ok));
    vi.advanceTimersByTime(150);
    expect(open.events).toEqual(["open"]);
    transport.close();
    expect(open.events).toEqual(["open", "lost"]);
    expect(vi.getTimerCount()).toBe(0);
    expect(read(transport).events).toEqual(["aborted"]);
  });
});

describe("stream backpressure", () => {
  test("applies backpressure to a slow stream without blocking other calls", async () => {
    const { transport, accept } = start();
    const { events, stream } = read(transport, { onMessage() {} });
    const line = accept();
    line.send(headers(1, ok));
    const encoded = messageOf(65_531);
    for (let i = 0; i < 15; i++) {
      send(line, 1, encoded);
    }
    expect(events).toHaveLength(16);
    expect(await widened(line, 1)).toBe(0);
    const call = short(transport);
    line.send(headers(3, ok), data(3, message), headers(3, good, true));
    expect(await call).toEqual(response);
    for (let i = 0; i < 15; i++) {
      stream.release(encoded.length);
    }
    // WINDOW_UPDATE is sent once half of the window is free.
    expect(await widened(line, 1)).toBeGreaterThanOrEqual(1 << 19);
  });

  test("returns flow-control credit for every consumed message", async () => {
    const { transport, accept } = start();
    read(transport);
    const line = accept();
    line.send(headers(1, ok));
    let allowed = 1 << 20;
    for (let i = 0; i < 500; i++) {
      const message = messageOf(1 + (i % 7) * 4_000);
      allowed -= message.length;
      expect(allowed).toBeGreaterThanOrEqual(0);
      send(line, 1, message);
      allowed += await widened(line, 1);
    }
    expect(allowed).toBeGreaterThanOrEqual(1 << 19);
  });

  test("delivers a message that is larger than the flow-control window", async () => {
    const { transport, accept } = start();
    const { events, stream } = read(transport, { onMessage() {} });
    const line = accept();
    line.send(headers(1, ok));
    const long = messageOf(4 << 20);
    let allowed = 1 << 20;
    const sendAllowed = async (bytes: Uint8Array) => {
      let at = 0;
      while (at < bytes.length && allowed > 0) {
        const piece = bytes.subarray(at, at + Math.min(16_384, allowed));
        line.send(data(1, piece));
        at += piece.length;
        allowed += (await widened(line, 1)) - piece.length;
      }
      return at;
    };
    expect(await sendAllowed(long)).toBe(long.length);
    expect(events).toEqual(["open", 4 << 20]);
    const sent = await sendAllowed(long);
    expect(sent).toBeLessThanOrEqual(1 << 20);
    stream.release(long.length);
    allowed += await widened(line, 1);
    expect(sent + (await sendAllowed(long.subarray(sent)))).toBe(long.length);
    expect(events).toEqual(["open", 4 << 20, 4 << 20]);
  });
});

describe("the connection of a server stream", () => {
  test("keeps an existing stream open after GOAWAY", async () => {
    const { transport, lines, accept } = start();
    const { events } = read(transport);
    const old = accept();
    old.send(headers(1, ok), goaway(2 ** 31 - 1), goaway(1));
    const call = short(transport);
    accept().send(headers(1, ok), data(1, message), headers(1, good, true));
    expect(await call).toEqual(response);
    old.send(data(1, messageOf(1)));
    expect([events, lines.length]).toEqual([["open", 1], 2]);
    old.send(headers(1, good, true));
    expect(events).toEqual(["open", 1, "end"]);
    expect(old.done).toContain("end");
  });

  test("makes at most four attempts to open a refused stream", () => {
    const { transport, accept } = start();
    const rejected = read(transport);
    const line = accept();
    line.send(rst(1, 7), rst(3, 7), rst(5, 7));
    expect(rejected.events).toEqual([]);
    line.send(rst(7, 7));
    expect(rejected.events).toEqual(["refused"]);
    const open = read(transport);
    line.send(headers(9, ok), rst(9, 7));
    expect(open.events).toEqual(["open", "reset"]);
  });

  test('fails a stream as "lost" when its connection drops', () => {
    const { transport, accept } = start();
    const { events } = read(transport);
    const line = accept();
    line.send(headers(1, ok), data(1, messageOf(1)));
    line.close(new CallFailure("lost", "ECONNRESET"));
    expect(events).toEqual(["open", 1, "lost"]);
  });

  const pings = (line: FakeLine) => line.frames().filter(({ type }) => type === PING).length;
  const setUpKeepalive = () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
    return start();
  };

  test("pings every 20 s while a stream is idle", async () => {
    const { transport, accept, lines } = setUpKeepalive();
    const { events } = read(transport);
    const line = accept();
    line.send(headers(1, ok));
    for (let i = 0; i < 540; i++) {
      vi.advanceTimersByTime(19_500);
      await turn();
      expect(pings(line)).toBe(0);
      vi.advanceTimersByTime(500);
      await turn();
      expect(pings(line)).toBe(1);
      line.send(ping(new Uint8Array(8), true));
      expect(transport.silentMs?.()).toBe(0);
    }
    line.send(data(1, messageOf(1)));
    expect([events, lines.length]).toEqual([["open", 1], 1]);
    transport.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  test("detects a half-open connection within 22 s", () => {
    const { transport, accept } = setUpKeepalive();
    const { events } = read(transport);
    accept().send(headers(1, ok));
    vi.advanceTimersByTime(21_500);
    expect(events).toEqual(["open"]);
    const other = accept();
    vi.advanceTimersByTime(100);
    other.send(ping(new Uint8Array(8), true));
    vi.advanceTimersByTime(1);
    expect(events).toEqual(["open", "lost"]);
  });

  test("fails a stream after 30 s if the broker is unresponsive", () => {
    const { transport, accept } = setUpKeepalive();
    const { events } = read(transport);
    accept().send(headers(1, ok));
    vi.advanceTimersByTime(30_500);
    expect(events).toEqual(["open", "lost"]);
  });

  test("sends a ping one second after a unary call starts on a quiet connection", async () => {
    const { transport, accept, lines } = setUpKeepalive();
    read(transport);
    const line = accept();
    line.send(headers(1, ok));
    for (let i = 0; i < 3; i++) {
      vi.advanceTimersByTime(20_000);
      line.send(ping(new Uint8Array(8), true));
    }
    vi.advanceTimersByTime(15_000);
    await turn();
    pings(line);
    expect(transport.silentMs?.()).toBe(0);
    const call = short(transport).catch(() => {});
    vi.advanceTimersByTime(1_000);
    await turn();
    expect([pings(line), transport.silentMs?.()]).toEqual([1, 1_000]);
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(2);
    transport.close();
    await call;
  });
});
