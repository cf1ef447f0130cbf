import { afterEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { createPeerLimits } from "../../../../src/transport/socket/peer-limits.ts";
import { goaway, PING, ping, responseFrames, settings, windowUpdate } from "../../../support/http2-frames.ts";
import { type FakeLine, turn } from "./fake-peer.ts";
import { completeEvents, start, type TestSession } from "./test-session.ts";

afterEach(() => void vi.useRealTimers());

describe("keepalive", () => {
  function setUpKeepalive() {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
    return start();
  }
  const called = (call: TestSession["call"], accept: TestSession["accept"], body?: Uint8Array) => {
    call(body);
    return accept();
  };
  const pings = (line: FakeLine) => line.frames().filter(({ type }) => type === PING).length;

  test("drops an unresponsive connection if the peer responds on a new connection", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const testCall = call();
    const line = accept();
    vi.advanceTimersByTime(999);
    await turn();
    expect(pings(line)).toBe(0);
    vi.advanceTimersByTime(1);
    await turn();
    expect([pings(line), lines.length]).toEqual([1, 1]);
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(2);
    const other = accept();
    vi.advanceTimersByTime(100);
    await turn();
    expect([pings(other), testCall.events]).toEqual([1, []]);
    other.send(ping(new Uint8Array(8), true));
    vi.advanceTimersByTime(1);
    expect(testCall.failure).toMatchObject({
      kind: "lost",
      message: expect.stringMatching(/but responds on a new one/),
    });
    expect(lines.map(({ done }) => done.includes("destroy"))).toEqual([true, true]);
    expect(vi.getTimerCount()).toBe(0);
    call();
    expect(lines).toHaveLength(3);
  });

  test("does not fail calls if the peer responds on both the original and probe connections", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const testCall = call();
    const line = accept();
    vi.advanceTimersByTime(1_500);
    const other = accept();
    vi.advanceTimersByTime(100);
    // Data arrives on both connections in the same turn, as it does after this process stalls.
    other.send(ping(new Uint8Array(8), true));
    line.send(responseFrames(1));
    vi.advanceTimersByTime(60_000);
    expect([testCall.events, line.done.includes("destroy"), lines.length]).toEqual([completeEvents, false, 2]);
    expect(other.done).toContain("destroy");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("fails calls after 30 s if the peer does not respond on any connection", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const testCall = call();
    const line = accept();
    vi.advanceTimersByTime(2_000);
    // The operating system accepts the connection, but the server does not respond.
    lines[1]?.open(false);
    vi.advanceTimersByTime(27_500);
    expect([testCall.events, lines.length]).toEqual([[], 2]);
    vi.advanceTimersByTime(500);
    expect(testCall.failure).toMatchObject({
      kind: "lost",
      message: expect.stringMatching(/did not respond to a keepalive ping/),
    });
    expect(line.done).toContain("destroy");
    expect(lines[1]?.done).toContain("destroy");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("reopens a probe connection that fails", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const testCall = call();
    const line = accept();
    vi.advanceTimersByTime(1_500);
    lines[1]?.close(new CallFailure("unreachable", "nobody there"));
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(3);
    line.send(ping(new Uint8Array(8), true));
    vi.advanceTimersByTime(500);
    expect(lines[2]?.done).toContain("destroy");
    line.send(responseFrames(1));
    expect(testCall.events).toEqual(completeEvents);
    vi.advanceTimersByTime(60_000);
    expect(lines).toHaveLength(3);
  });

  test("extends the ping timeout while written data may still be in transit", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const line = called(call, accept, new Uint8Array(140_000));
    line.send(settings([4, 1 << 20]), windowUpdate(0, 1 << 20));
    vi.advanceTimersByTime(1_000);
    await turn();
    expect(pings(line)).toBe(1);
    vi.advanceTimersByTime(500);
    // The first WINDOW_UPDATE confirms nothing, so all 140,000 bytes may be in transit.
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(1);
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(2);
  });

  test("does not open a probe connection while the broker is slowly reading a request", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const line = called(call, accept, new Uint8Array(1 << 20));
    line.send(settings([4, 1 << 20]), windowUpdate(0, (1 << 20) - 65_535));
    vi.advanceTimersByTime(4_000);
    line.send(windowUpdate(0, 1 << 19));
    vi.advanceTimersByTime(4_000);
    line.send(responseFrames(1));
    expect(lines).toHaveLength(1);
  });

  test("does not extend the ping timeout if the peer has acknowledged the written data", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const line = called(call, accept, new Uint8Array(1 << 20));
    line.send(settings([4, 1 << 20]), windowUpdate(0, (1 << 20) - 65_535));
    await turn();
    line.send(windowUpdate(0, 1 << 20));
    vi.advanceTimersByTime(1_500);
    expect(lines).toHaveLength(2);
  });

  test("counts the wait time of canceled calls toward the keepalive timeout", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const line = called(call, accept);
    line.send(responseFrames(1));
    vi.advanceTimersByTime(60_000);
    for (let i = 0; i < 6; i++) {
      const testCall = call();
      vi.advanceTimersByTime(500);
      testCall.running.cancel();
      await turn();
      vi.advanceTimersByTime(10_000);
    }
    await turn();
    expect([pings(line), lines.length]).toEqual([1, 2]);
  });

  test("pings the peer every 20 s while a call is pending", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const testCall = call();
    const line = accept();
    vi.advanceTimersByTime(1_000);
    for (let i = 0; i < 10; i++) {
      await turn();
      expect(pings(line)).toBe(1);
      line.send(ping(new Uint8Array(8), true));
      vi.advanceTimersByTime(19_500);
      await turn();
      expect(pings(line)).toBe(0);
      vi.advanceTimersByTime(500);
    }
    line.send(responseFrames(1));
    vi.advanceTimersByTime(3_600_000);
    await turn();
    expect(pings(line)).toBe(1);
    expect(testCall.events).toEqual(completeEvents);
    expect(lines).toHaveLength(1);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("does not open a probe connection when the process resumes from suspension", async () => {
    const { call, accept, lines } = setUpKeepalive();
    const testCall = call();
    const line = accept();
    vi.advanceTimersByTime(500);
    // The timer fires late and only once, and then the pending data is read.
    vi.setSystemTime(Date.now() + 60_000);
    vi.advanceTimersByTime(500);
    line.send(ping(new Uint8Array(8), true), responseFrames(1));
    vi.advanceTimersByTime(20_000);
    await turn();
    expect([testCall.events, line.done.includes("destroy"), lines.length]).toEqual([completeEvents, false, 1]);
  });

  test('reports a reconnection timeout as "unreachable"', () => {
    const { call, accept, lines } = setUpKeepalive();
    call();
    accept().send(responseFrames(1), goaway(1));
    const testCall = call();
    vi.advanceTimersByTime(30_000);
    expect(testCall.failure).toMatchObject({
      kind: "unreachable",
      message: expect.stringMatching(/^cannot connect to/),
    });
    expect(lines[1]?.done).toContain("destroy");
    expect(lines).toHaveLength(2);
  });

  test("doubles the ping interval after each too_many_pings GOAWAY", async () => {
    const { call, accept } = setUpKeepalive();
    call();
    accept().send(goaway(0, 0xb, "too_many_pings"));
    const testCall = call();
    const line = accept();
    vi.advanceTimersByTime(39_500);
    await turn();
    expect(pings(line)).toBe(0);
    vi.advanceTimersByTime(500);
    await turn();
    expect(pings(line)).toBe(1);
    line.send(goaway(3, 0xb, "too_many_pings"));
    expect(testCall.events).toEqual([]);
    line.close();
    expect(testCall.failure?.message).toMatch(/lost.*too_many_pings.*ENHANCE_YOUR_CALM/);
    call();
    const last = accept();
    vi.advanceTimersByTime(79_500);
    await turn();
    expect(pings(last)).toBe(0);
  });

  test("does not change the ping interval after a GOAWAY other than too_many_pings", async () => {
    const { call, accept } = setUpKeepalive();
    call();
    accept().send(goaway(0, 0xb, "too many resets"));
    const line = accept();
    vi.advanceTimersByTime(1_000);
    await turn();
    expect(pings(line)).toBe(1);
  });
});

test("tracks the ping interval separately for each broker", () => {
  const limitsOf = createPeerLimits();
  limitsOf("http://a").doublePingInterval();
  limitsOf("http://a").doublePingInterval();
  expect([limitsOf("http://a").pingIntervalMs(), limitsOf("http://b").pingIntervalMs()]).toEqual([80_000, 20_000]);
});
