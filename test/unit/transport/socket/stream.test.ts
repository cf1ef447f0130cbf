import { afterEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { toHeaders } from "../../../../src/transport/grpc/header-fields.ts";
import { createDecoder } from "../../../../src/transport/http2/hpack/decoder.ts";
import { streamingSocketTransport } from "../../../../src/transport/socket/stream.ts";
import { messageOf, type Reading, read } from "../../support/reading.ts";
import { data, goaway, good, HEADERS, headers, join, ok, PING, ping, rst } from "../http2/frames.ts";
import { type FakeLine, fakePeer, turn } from "./fake-peer.ts";
import { message, response, short } from "./test-unary.ts";

afterEach(() => void vi.useRealTimers());

function start() {
  const peer = fakePeer();
  return { ...peer, transport: streamingSocketTransport(peer.dial)("http://broker:1", {}) };
}

/** Sends bytes on a stream, in frames as large as may be. */
function send(line: FakeLine, id: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; at += 16_384) {
    line.speak(data(id, bytes.subarray(at, at + 16_384)));
  }
}

/** What the peer may send more on a stream, since this was asked last. */
async function widened(line: FakeLine, id: number): Promise<number> {
  await turn();
  const updates = line.sent().flatMap((text) => /^WINDOW (\d+) (\d+)$/.exec(text) ?? []);
  let sum = 0;
  for (let i = 0; i < updates.length; i += 3) {
    sum += Number(updates[i + 1]) === id ? Number(updates[i + 2]) : 0;
  }
  return sum;
}

describe("a stream", () => {
  test("gives messages as they come, and its end", async () => {
    const { transport, accept } = start();
    const { told } = read(transport);
    const line = accept();
    line.speak(headers(1, ok));
    expect(told).toEqual(["open"]);
    line.speak(data(1, join(messageOf(3), messageOf(0))), data(1, messageOf(300)));
    expect(told).toEqual(["open", 3, 0, 300]);
    line.speak(headers(1, good, true));
    expect(told).toEqual(["open", 3, 0, 300, "end"]);
  });

  test("is asked for with a time only where there is one", async () => {
    const { transport, accept } = start();
    read(transport, { header: new Headers({ authorization: "Bearer x" }) });
    read(transport, { timeoutMs: 5_000 });
    const line = accept();
    await turn();
    const requests = line.frames().filter(({ type }) => type === HEADERS);
    const decoder = createDecoder({ maxTableSize: 4_096, maxListSize: 65_536 });
    const fields = requests.map(({ payload }) => toHeaders(decoder.decode(payload, 0, payload.length)));
    expect(fields.map((header) => header.get("authorization"))).toEqual(["Bearer x", null]);
    expect(fields.map((header) => header.get("grpc-timeout"))).toEqual([null, "5000m"]);
    transport.close();
  });

  test("gives messages that are cut in two at any place", () => {
    const body = join(messageOf(3), messageOf(0), messageOf(200));
    for (let cut = 1; cut < body.length; cut++) {
      const { transport, accept } = start();
      const { told } = read(transport);
      accept().speak(
        headers(1, ok),
        data(1, body.subarray(0, cut)),
        data(1, body.subarray(cut)),
        headers(1, good, true),
      );
      expect(told, `cut after ${cut} bytes`).toEqual(["open", 3, 0, 200, "end"]);
    }
  });

  test("of 10,000 messages", async () => {
    const { transport, accept } = start();
    const reading = read(transport);
    const line = accept();
    line.speak(headers(1, ok));
    const one = data(1, messageOf(1_024));
    for (let i = 0; i < 10_000; i++) {
      line.speak(one);
      // Or more than the window would have come.
      if (i % 100 === 0) {
        await turn();
      }
    }
    line.speak(headers(1, good, true));
    expect(reading.told).toEqual(["open", ...Array(10_000).fill(1_024), "end"]);
  });

  type Ending = [name: string, frames: Uint8Array[], told: Reading["told"], failure: object];
  test.each<Ending>([
    ["without a status", [data(1, messageOf(1), true)], [1, "lost"], { message: /without a status/ }],
    ["without trailers, and empty", [data(1, "", true)], ["lost"], { message: /without a status/ }],
    ["with an error", [headers(1, ["grpc-status", "14", "grpc-message", "going"], true)], ["status"], { status: 14 }],
    [
      "within a message",
      [data(1, messageOf(9).subarray(0, 7)), headers(1, good, true)],
      ["garbled"],
      { message: /within a message/ },
    ],
    [
      "within a message, with an error",
      [data(1, messageOf(9).subarray(0, 7)), headers(1, ["grpc-status", "5"], true)],
      ["status"],
      { status: 5 },
    ],
    ["with a reset", [data(1, messageOf(1)), rst(1, 8)], [1, "reset"], { message: /CANCEL/ }],
    ["with a message that is compressed", [data(1, join([1], messageOf(2).subarray(1)))], ["garbled"], {}],
    ["with a message that is too long", [data(1, [0, 255, 255, 255, 255])], ["garbled"], { message: /4294967295/ }],
  ])("that ends %s", (_, frames, told, failure) => {
    const { transport, accept } = start();
    const reading = read(transport);
    accept().speak(headers(1, ok), ...frames);
    expect(reading.told).toEqual(["open", ...told]);
    const { message, ...rest } = failure as { message?: RegExp };
    expect(reading.failure).toMatchObject(rest);
    expect(reading.failure?.message).toMatch(message ?? /^/);
  });

  test.each<[name: string, frames: Uint8Array[], failure: object]>([
    ["gRPC's status", [headers(1, [...ok, "grpc-status", "5"], true)], { kind: "status", status: 5 }],
    ["HTTP's 503", [headers(1, [":status", "503"])], { kind: "status", status: 14 }],
    ["a page", [headers(1, [":status", "200", "content-type", "text/html"]), data(1, "<html>")], { kind: "garbled" }],
  ])("that is refused with %s never opens", async (_, frames, failure) => {
    const { transport, accept } = start();
    const reading = read(transport);
    accept().speak(...frames);
    expect(reading.told).toHaveLength(1);
    expect(reading.failure).toMatchObject(failure);
  });

  test("may be empty", () => {
    const { transport, accept } = start();
    const { told } = read(transport);
    accept().speak(headers(1, [...ok, ...good], true));
    expect(told).toEqual(["end"]);
  });

  test("that is given up is reset, and told nothing more, not even what came with the message before", async () => {
    const { transport, accept } = start();
    const { told, stream } = read(transport, { onMessage: (_, stream) => stream.cancel() });
    const line = accept();
    line.speak(headers(1, ok), data(1, join(messageOf(1), messageOf(2))), headers(1, good, true));
    await turn();
    stream.cancel();
    await turn();
    expect(told).toEqual(["open", 1]);
    expect(line.sent().filter((text) => text.startsWith("RST"))).toEqual(["RST 1 8"]);
  });

  test("ends with its time, where it has one, and leaves no timer", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
    const { transport, accept } = start();
    const limited = read(transport, { timeoutMs: 100 });
    const open = read(transport);
    const line = accept();
    line.speak(headers(1, ok), headers(3, ok));
    vi.advanceTimersByTime(150);
    expect([limited.told, open.told]).toEqual([["open", "deadline"], ["open"]]);
    transport.close();
    expect(open.told).toEqual(["open", "lost"]);
    expect(vi.getTimerCount()).toBe(0);
    expect(read(transport).told).toEqual(["aborted"]);
  });
});

describe("a reader that is slow", () => {
  test("has the broker wait, while other calls on the connection go on", async () => {
    const { transport, accept } = start();
    const { told, stream } = read(transport, { onMessage() {} });
    const line = accept();
    line.speak(headers(1, ok));
    const one = messageOf(65_531);
    for (let i = 0; i < 15; i++) {
      send(line, 1, one);
    }
    expect(told).toHaveLength(16);
    expect(await widened(line, 1)).toBe(0);
    const call = short(transport);
    line.speak(headers(3, ok), data(3, message), headers(3, good, true));
    expect(await call).toEqual(response);
    for (let i = 0; i < 15; i++) {
      stream.taken(one.length);
    }
    // HTTP/2 is told of it when half of the window is free.
    expect(await widened(line, 1)).toBeGreaterThanOrEqual(1 << 19);
  });

  test("holds what is in its hands only: all that it took may come again", async () => {
    const { transport, accept } = start();
    read(transport);
    const line = accept();
    line.speak(headers(1, ok));
    let allowed = 1 << 20;
    for (let i = 0; i < 500; i++) {
      const one = messageOf(1 + (i % 7) * 4_000);
      allowed -= one.length;
      expect(allowed).toBeGreaterThanOrEqual(0);
      send(line, 1, one);
      allowed += await widened(line, 1);
    }
    expect(allowed).toBeGreaterThanOrEqual(1 << 19);
  });

  test("gets a message that is longer than the window, but not the next one before it took that", async () => {
    const { transport, accept } = start();
    const { told, stream } = read(transport, { onMessage() {} });
    const line = accept();
    line.speak(headers(1, ok));
    const long = messageOf(4 << 20);
    let allowed = 1 << 20;
    const sendAllowed = async (bytes: Uint8Array) => {
      let at = 0;
      while (at < bytes.length && allowed > 0) {
        const piece = bytes.subarray(at, at + Math.min(16_384, allowed));
        line.speak(data(1, piece));
        at += piece.length;
        allowed += (await widened(line, 1)) - piece.length;
      }
      return at;
    };
    expect(await sendAllowed(long)).toBe(long.length);
    expect(told).toEqual(["open", 4 << 20]);
    const sent = await sendAllowed(long);
    expect(sent).toBeLessThanOrEqual(1 << 20);
    stream.taken(long.length);
    allowed += await widened(line, 1);
    expect(sent + (await sendAllowed(long.subarray(sent)))).toBe(long.length);
    expect(told).toEqual(["open", 4 << 20, 4 << 20]);
  });
});

describe("the connection of a stream", () => {
  test("GOAWAY: a stream that is open stays, new calls go to another connection", async () => {
    const { transport, lines, accept } = start();
    const { told } = read(transport);
    const old = accept();
    old.speak(headers(1, ok), goaway(2 ** 31 - 1), goaway(1));
    const call = short(transport);
    accept().speak(headers(1, ok), data(1, message), headers(1, good, true));
    expect(await call).toEqual(response);
    old.speak(data(1, messageOf(1)));
    expect([told, lines.length]).toEqual([["open", 1], 2]);
    old.speak(headers(1, good, true));
    expect(told).toEqual(["open", 1, "end"]);
    expect(old.done).toContain("end");
  });

  test("what the broker did not begin with is made again, four times at most; what was open is not", () => {
    const { transport, accept } = start();
    const refused = read(transport);
    const line = accept();
    line.speak(rst(1, 7), rst(3, 7), rst(5, 7));
    expect(refused.told).toEqual([]);
    line.speak(rst(7, 7));
    expect(refused.told).toEqual(["refused"]);
    const open = read(transport);
    line.speak(headers(9, ok), rst(9, 7));
    expect(open.told).toEqual(["open", "reset"]);
  });

  test("a stream is lost with it", () => {
    const { transport, accept } = start();
    const { told } = read(transport);
    const line = accept();
    line.speak(headers(1, ok), data(1, messageOf(1)));
    line.close(new CallFailure("lost", "ECONNRESET"));
    expect(told).toEqual(["open", 1, "lost"]);
  });

  const pings = (line: FakeLine) => line.frames().filter(({ type }) => type === PING).length;
  const watched = () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
    return start();
  };

  test("is asked for a sign of life every 20 s of silence, for hours", async () => {
    const { transport, accept, lines } = watched();
    const { told } = read(transport);
    const line = accept();
    line.speak(headers(1, ok));
    for (let i = 0; i < 540; i++) {
      vi.advanceTimersByTime(19_500);
      await turn();
      expect(pings(line)).toBe(0);
      vi.advanceTimersByTime(500);
      await turn();
      expect(pings(line)).toBe(1);
      line.speak(ping(new Uint8Array(8), true));
      expect(transport.silentMs?.()).toBe(0);
    }
    line.speak(data(1, messageOf(1)));
    expect([told, lines.length]).toEqual([["open", 1], 1]);
    transport.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  test("that is forgotten is found out, and the stream lost, within 22 s", () => {
    const { transport, accept } = watched();
    const { told } = read(transport);
    accept().speak(headers(1, ok));
    vi.advanceTimersByTime(21_500);
    expect(told).toEqual(["open"]);
    const other = accept();
    vi.advanceTimersByTime(100);
    other.speak(ping(new Uint8Array(8), true));
    vi.advanceTimersByTime(1);
    expect(told).toEqual(["open", "lost"]);
  });

  test("whose broker is gone has its stream lost within 30 s", () => {
    const { transport, accept } = watched();
    const { told } = read(transport);
    accept().speak(headers(1, ok));
    vi.advanceTimersByTime(30_500);
    expect(told).toEqual(["open", "lost"]);
  });

  test("is asked after a second for other calls, however long the stream was silent", async () => {
    const { transport, accept, lines } = watched();
    read(transport);
    const line = accept();
    line.speak(headers(1, ok));
    for (let i = 0; i < 3; i++) {
      vi.advanceTimersByTime(20_000);
      line.speak(ping(new Uint8Array(8), true));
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
