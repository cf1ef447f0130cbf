import { afterEach, describe, expect, test, vi } from "vitest";
import {
  CONTINUATION,
  data,
  frame,
  goaway,
  good,
  HEADERS,
  headers,
  join,
  ok,
  responseFrames,
  rst,
  settings,
  u32,
} from "../../../support/http2-frames.ts";
import { turn } from "./fake-peer.ts";
import { listened, message, outcome, request, response, short, start } from "./test-unary.ts";

afterEach(() => void vi.useRealTimers());

test("sends a unary request as one HEADERS frame and one DATA frame with END_STREAM", async () => {
  const { transport, accept } = start();
  void short(transport, { header: new Headers({ authorization: "Bearer x" }), timeoutMs: 5_000 }).catch(() => {});
  await turn();
  const line = accept();
  await turn();
  const sent = line.frames().filter(({ id }) => id === 1);
  expect(sent.map(({ type, flags }) => [type, flags])).toEqual([
    [HEADERS, 4],
    [0, 1],
  ]);
  expect(sent[1]?.payload).toEqual(request);
  transport.close();
});

describe("unary responses", () => {
  const body = join(
    [0, 0, 1, 134, 160],
    Uint8Array.from({ length: 100_000 }, (_, i) => i),
  );

  test.each([1, 3, 1_000, 16_384])("reassembles a response from chunks of %d bytes", async (size) => {
    const { transport, accept } = start();
    const call = short(transport);
    const line = accept();
    const bytes = size < 100 ? join([0, 0, 0, 0, 200], body.subarray(5, 205)) : body;
    line.send(headers(1, ok));
    for (let at = 0; at < bytes.length; at += size) {
      line.send(data(1, bytes.subarray(at, at + size)), data(1, ""));
    }
    line.send(headers(1, good, true));
    expect(await call).toEqual(bytes.subarray(5));
  });

  test("accepts large responses only up to the size limit", { tags: "slow" }, async () => {
    const { transport, accept } = start();
    const big = short(transport);
    const line = accept();
    const piece = data(1, new Uint8Array(16_384));
    const length = 16_384 * 2_000;
    line.send(headers(1, ok), data(1, [0, ...u32(length)]));
    for (let i = 0; i < 2_000; i++) {
      line.send(piece);
    }
    line.send(headers(1, good, true));
    expect((await big).length).toBe(length);

    const endless = outcome(short(transport));
    line.send(headers(3, ok), data(3, [0, 255, 255, 255, 255]));
    line.sent();
    for (let i = 0; i < 4_200; i++) {
      line.send(data(3, new Uint8Array(16_384)));
    }
    expect(await endless).toMatchObject({ name: "CallFailure", kind: "garbled" });
    await turn();
    expect(line.sent()).toContain("RST 3 8");
  });
});

describe("timeouts", () => {
  test("fails the call and resets the stream when the timeout expires", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    const { transport, accept } = start();
    const call = outcome(short(transport, { timeoutMs: 500 }));
    const line = accept();
    await turn();
    line.frames();
    vi.advanceTimersByTime(540);
    expect(await call).toMatchObject({ kind: "deadline" });
    await turn();
    expect(line.sent()).toEqual(["RST 1 8"]);
    line.send(headers(1, ok), data(1, message), headers(1, good, true));
    const next = short(transport, { timeoutMs: 500 });
    line.send(headers(3, ok), data(3, message), headers(3, good, true));
    expect(await next).toEqual(response);
    transport.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  test('reports the timeout of a queued call as "refused"', async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    const { transport, lines, accept } = start();
    const first = outcome(short(transport, { timeoutMs: 100 }));
    vi.advanceTimersByTime(150);
    expect(await first).toMatchObject({ kind: "deadline" });
    const line = accept();
    line.send(settings([3, 0]));
    const second = outcome(short(transport, { timeoutMs: 100 }));
    vi.advanceTimersByTime(150);
    expect(await second).toMatchObject({ kind: "refused" });
    await turn();
    // The first call was sent before the peer's SETTINGS arrived.
    expect(line.sent().filter((text) => !/^(SETTINGS|WINDOW)/.test(text))).toEqual([
      expect.stringMatching(/^HEADERS 1 /),
      "DATA 1 7 end",
      "RST 1 8",
    ]);
    expect(lines).toHaveLength(1);
  });

  test("restarts the timeout of a queued call when its request is sent", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    const { transport, accept } = start();
    const first = outcome(short(transport));
    const line = accept();
    line.send(settings([3, 1]));
    const others = [100, 200].map((timeoutMs) => outcome(short(transport, { timeoutMs })));
    for (const id of [1, 3]) {
      vi.advanceTimersByTime(80);
      line.send(responseFrames(id, message));
    }
    expect(await Promise.all([first, others[0]])).toEqual(["answered", "answered"]);
    vi.advanceTimersByTime(250);
    expect(await others[1]).toMatchObject({ kind: "deadline" });
  });

  test("keeps the original deadline when a call is retried on a new connection", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    const { transport, accept } = start();
    const call = outcome(short(transport, { timeoutMs: 100 }));
    const old = accept();
    vi.advanceTimersByTime(60);
    old.send(goaway(0));
    const line = accept();
    vi.advanceTimersByTime(60);
    expect(await call).toMatchObject({ kind: "deadline" });
    await turn();
    expect(line.sent().at(-1)).toBe("RST 1 8");
  });
});

describe("cancellation", () => {
  test("does not notify the listener if a call is canceled while connecting", async () => {
    const { transport, accept } = start();
    const call = listened(transport);
    call.cancel();
    const line = accept();
    line.send(headers(1, ok), data(1, message), headers(1, good, true));
    await turn();
    expect(call.events).toEqual([]);
  });

  test("resets the stream when an in-flight call is canceled", async () => {
    const { transport, accept } = start();
    const call = listened(transport);
    const line = accept();
    line.send(headers(1, ok), data(1, message.subarray(0, 3)));
    await turn();
    line.frames();
    call.cancel();
    line.send(data(1, message.subarray(3)), headers(1, good, true));
    await turn();
    expect(line.sent()).toEqual(["RST 1 8"]);
    expect(call.events).toEqual([]);
  });

  test("ignores cancel() after the call has ended", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    const { transport, accept } = start();
    const calls = [listened(transport), listened(transport)];
    const line = accept();
    line.send(headers(1, ok), data(1, message), headers(1, good, true), rst(3, 2));
    await turn();
    line.frames();
    for (const call of calls) {
      call.cancel();
    }
    await turn();
    expect(calls.map(({ events }) => events)).toEqual([["answered"], [expect.objectContaining({ kind: "reset" })]]);
    expect(line.sent()).toEqual([]);
    transport.close();
    expect(vi.getTimerCount()).toBe(0);
  });
});

test("re-encodes the request headers when the metadata or the timeout changes", async () => {
  const { transport, accept } = start();
  const secret = new Headers({ "x-token": "one" });
  const other = new Headers({ "x-token": "another" });
  const calls = [
    ...[secret, secret, other].map((header) => short(transport, { header, timeoutMs: 1_000 })),
    short(transport, { header: other, timeoutMs: 2_000 }),
  ];
  const line = accept();
  await turn();
  const blocks = line.frames().filter(({ type }) => type === HEADERS || type === CONTINUATION);
  const text = blocks.map(({ payload }) => String(payload));
  // The second call reuses the first one's table entries. The third and fourth differ in header and timeout.
  expect(new Set(text.slice(1)).size).toBe(3);
  line.send(...[1, 3, 5, 7].flatMap((id) => [headers(id, ok), data(id, message), headers(id, good, true)]));
  expect(await Promise.all(calls)).toEqual(Array(4).fill(response));
});

test("retries a refused call on the next connection", async () => {
  const { transport, lines, accept } = start();
  const call = short(transport);
  accept().send(rst(1, 7), goaway(1));
  accept().send(headers(1, ok), data(1, message), headers(1, good, true));
  expect(await call).toEqual(response);
  expect(lines).toHaveLength(2);
});

test("an invalid request header fails only its own call", async () => {
  const { transport, accept } = start();
  const bad = {
    forEach: (callback: (value: string, name: string) => void) => callback("\u{100}", "x"),
    has: () => false,
  };
  await expect(short(transport, { header: bad as unknown as Headers })).rejects.toThrow();
  const call = short(transport);
  accept().send(frame(6, 0, 0, new Uint8Array(8)), headers(1, ok), data(1, message), headers(1, good, true));
  expect(await call).toEqual(response);
});
