import { afterEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { createQuiets } from "../../../../src/transport/socket/keepalive.ts";
import { answer, goaway, PING, ping, settings, windowUpdate } from "../http2/frames.ts";
import { type FakeLine, turn } from "./fake-peer.ts";
import { start, type TestSession, whole } from "./test-session.ts";

afterEach(() => void vi.useRealTimers());

describe("keepalive", () => {
  function watched() {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
    return start();
  }
  const called = (call: TestSession["call"], accept: TestSession["accept"], body?: Uint8Array) => {
    call(body);
    return accept();
  };
  const pings = (line: FakeLine) => line.frames().filter(({ type }) => type === PING).length;

  test("pings after one second, and drops the connection if the peer responds only on a probe connection", async () => {
    const { call, accept, lines } = watched();
    const one = call();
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
    expect([pings(other), one.events]).toEqual([1, []]);
    other.speak(ping(new Uint8Array(8), true));
    vi.advanceTimersByTime(1);
    expect(one.failure).toMatchObject({ kind: "lost", message: expect.stringMatching(/but responds on a new one/) });
    expect(lines.map(({ done }) => done.includes("destroy"))).toEqual([true, true]);
    expect(vi.getTimerCount()).toBe(0);
    call();
    expect(lines).toHaveLength(3);
  });

  test("does not fail calls if the peer responds on the probe connection just before the original one", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(1_500);
    const other = accept();
    vi.advanceTimersByTime(100);
    // Data arrives on both connections in the same turn, as it does after this process stalls.
    other.speak(ping(new Uint8Array(8), true));
    line.speak(answer(1));
    vi.advanceTimersByTime(60_000);
    expect([one.events, line.done.includes("destroy"), lines.length]).toEqual([whole, false, 2]);
    expect(other.done).toContain("destroy");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("fails calls after 30 s if the peer responds on neither the original nor the probe connection", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(2_000);
    // The operating system accepts the connection, but the server does not respond.
    lines[1]?.open(false);
    vi.advanceTimersByTime(27_500);
    expect([one.events, lines.length]).toEqual([[], 2]);
    vi.advanceTimersByTime(500);
    expect(one.failure).toMatchObject({
      kind: "lost",
      message: expect.stringMatching(/did not respond to a keepalive ping/),
    });
    expect(line.done).toContain("destroy");
    expect(lines[1]?.done).toContain("destroy");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("redials a failed probe connection, and stops probing once the peer responds", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(1_500);
    lines[1]?.close(new CallFailure("unreachable", "nobody there"));
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(3);
    line.speak(ping(new Uint8Array(8), true));
    vi.advanceTimersByTime(500);
    expect(lines[2]?.done).toContain("destroy");
    line.speak(answer(1));
    expect(one.events).toEqual(whole);
    vi.advanceTimersByTime(60_000);
    expect(lines).toHaveLength(3);
  });

  test("waits longer for a ping ack while recently written data may still be in transit", async () => {
    const { call, accept, lines } = watched();
    const line = called(call, accept, new Uint8Array(140_000));
    line.speak(settings([4, 1 << 20]), windowUpdate(0, 1 << 20));
    vi.advanceTimersByTime(1_000);
    await turn();
    expect(pings(line)).toBe(1);
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(1);
    vi.advanceTimersByTime(500);
    expect(lines).toHaveLength(2);
  });

  test("does not probe a broker that reads 128 KiB/s and sends a window update every 512 KiB", async () => {
    const { call, accept, lines } = watched();
    const line = called(call, accept, new Uint8Array(1 << 20));
    line.speak(settings([4, 1 << 20]), windowUpdate(0, (1 << 20) - 65_535));
    vi.advanceTimersByTime(4_000);
    line.speak(windowUpdate(0, 1 << 19));
    vi.advanceTimersByTime(4_000);
    line.speak(answer(1));
    expect(lines).toHaveLength(1);
  });

  test("does not wait longer for a ping ack if the peer has acknowledged the written data", async () => {
    const { call, accept, lines } = watched();
    const line = called(call, accept, new Uint8Array(1 << 20));
    line.speak(settings([4, 1 << 20]), windowUpdate(0, (1 << 20) - 65_535));
    await turn();
    line.speak(windowUpdate(0, 1 << 20));
    vi.advanceTimersByTime(1_500);
    expect(lines).toHaveLength(2);
  });

  test("counts the wait time of cancelled calls toward the keepalive timeout", async () => {
    const { call, accept, lines } = watched();
    const line = called(call, accept);
    line.speak(answer(1));
    vi.advanceTimersByTime(60_000);
    for (let i = 0; i < 6; i++) {
      const one = call();
      vi.advanceTimersByTime(500);
      one.running.cancel();
      await turn();
      vi.advanceTimersByTime(10_000);
    }
    await turn();
    expect([pings(line), lines.length]).toEqual([1, 2]);
  });

  test("pings a slow but responsive peer every 20 s, and does not ping an idle connection", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(1_000);
    for (let i = 0; i < 10; i++) {
      await turn();
      expect(pings(line)).toBe(1);
      line.speak(ping(new Uint8Array(8), true));
      vi.advanceTimersByTime(19_500);
      await turn();
      expect(pings(line)).toBe(0);
      vi.advanceTimersByTime(500);
    }
    line.speak(answer(1));
    vi.advanceTimersByTime(3_600_000);
    await turn();
    expect(pings(line)).toBe(1);
    expect(one.events).toEqual(whole);
    expect(lines).toHaveLength(1);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("after the process resumes from suspension, reads pending data before probing the peer", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(500);
    // The timer fires late and only once, and then the pending data is read.
    vi.setSystemTime(Date.now() + 60_000);
    vi.advanceTimersByTime(500);
    line.speak(ping(new Uint8Array(8), true), answer(1));
    vi.advanceTimersByTime(20_000);
    await turn();
    expect([one.events, line.done.includes("destroy"), lines.length]).toEqual([whole, false, 1]);
  });

  test('reports a connect timeout as "unreachable", even after an earlier connection succeeded', () => {
    const { call, accept, lines } = watched();
    call();
    accept().speak(answer(1), goaway(1));
    const one = call();
    vi.advanceTimersByTime(30_000);
    expect(one.failure).toMatchObject({ kind: "unreachable", message: expect.stringMatching(/^cannot connect to/) });
    expect(lines[1]?.done).toContain("destroy");
    expect(lines).toHaveLength(2);
  });

  test("doubles the ping interval for new connections after each too_many_pings GOAWAY", async () => {
    const { call, accept } = watched();
    call();
    accept().speak(goaway(0, 0xb, "too_many_pings"));
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(39_500);
    await turn();
    expect(pings(line)).toBe(0);
    vi.advanceTimersByTime(500);
    await turn();
    expect(pings(line)).toBe(1);
    line.speak(goaway(3, 0xb, "too_many_pings"));
    expect(one.events).toEqual([]);
    line.close();
    expect(one.failure?.message).toMatch(/lost.*too_many_pings.*ENHANCE_YOUR_CALM/);
    call();
    const last = accept();
    vi.advanceTimersByTime(79_500);
    await turn();
    expect(pings(last)).toBe(0);
  });

  test("keeps the ping interval if ENHANCE_YOUR_CALM has a reason other than too_many_pings", async () => {
    const { call, accept } = watched();
    call();
    accept().speak(goaway(0, 0xb, "too many resets"));
    const line = accept();
    vi.advanceTimersByTime(1_000);
    await turn();
    expect(pings(line)).toBe(1);
  });
});

test("shares the ping interval only between transports that connect to the same broker", () => {
  const quiets = createQuiets();
  quiets("http://a").double();
  quiets("http://a").double();
  expect([quiets("http://a").ms(), quiets("http://b").ms()]).toEqual([80_000, 20_000]);
});
