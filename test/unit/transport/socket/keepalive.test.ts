import { afterEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { createQuiets } from "../../../../src/transport/socket/keepalive.ts";
import { answer, goaway, PING, ping, settings, windowUpdate } from "../http2/frames.ts";
import { type FakeLine, turn } from "./fake-peer.ts";
import { start, type TestSession, whole } from "./test-session.ts";

afterEach(() => void vi.useRealTimers());

describe("a peer that is gone without a word", () => {
  function watched() {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
    return start();
  }
  const called = (call: TestSession["call"], accept: TestSession["accept"], body?: Uint8Array) => {
    call(body);
    return accept();
  };
  const pings = (line: FakeLine) => line.frames().filter(({ type }) => type === PING).length;

  test("is asked after a second, and tried on another connection, which shows that the first one was forgotten", async () => {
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
    expect(one.failure).toMatchObject({ kind: "lost", message: expect.stringMatching(/only on a new connection/) });
    expect(lines.map(({ done }) => done.includes("destroy"))).toEqual([true, true]);
    expect(vi.getTimerCount()).toBe(0);
    call();
    expect(lines).toHaveLength(3);
  });

  test("one that was held up, and speaks on the new connection first, keeps its calls", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(1_500);
    const other = accept();
    vi.advanceTimersByTime(100);
    // What came on both while this process was held up, too.
    other.speak(ping(new Uint8Array(8), true));
    line.speak(answer(1));
    vi.advanceTimersByTime(60_000);
    expect([one.events, line.done.includes("destroy"), lines.length]).toEqual([whole, false, 2]);
    expect(other.done).toContain("destroy");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("where it does not speak on another one either, its calls wait for it, for half a minute", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(2_000);
    // Accepted by the system, and nobody there.
    lines[1]?.open(false);
    vi.advanceTimersByTime(27_500);
    expect([one.events, lines.length]).toEqual([[], 2]);
    vi.advanceTimersByTime(500);
    expect(one.failure).toMatchObject({ kind: "lost", message: expect.stringMatching(/no sign of life/) });
    expect(line.done).toContain("destroy");
    expect(lines[1]?.done).toContain("destroy");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("one that cannot be reached is tried again, and no longer when it is heard", async () => {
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

  test("what was written last may take its time on a slow line", async () => {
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

  test("a broker that takes half a MiB before it says so is heard in time, at 128 KiB a second", async () => {
    const { call, accept, lines } = watched();
    const line = called(call, accept, new Uint8Array(1 << 20));
    line.speak(settings([4, 1 << 20]), windowUpdate(0, (1 << 20) - 65_535));
    vi.advanceTimersByTime(4_000);
    line.speak(windowUpdate(0, 1 << 19));
    vi.advanceTimersByTime(4_000);
    line.speak(answer(1));
    expect(lines).toHaveLength(1);
  });

  test("what the peer has taken is not waited for", async () => {
    const { call, accept, lines } = watched();
    const line = called(call, accept, new Uint8Array(1 << 20));
    line.speak(settings([4, 1 << 20]), windowUpdate(0, (1 << 20) - 65_535));
    await turn();
    line.speak(windowUpdate(0, 1 << 20));
    vi.advanceTimersByTime(1_500);
    expect(lines).toHaveLength(2);
  });

  test("calls that are given up early are waited for together", async () => {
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

  test("one that answers is slow, and asked again after 20 s; one that nothing is expected of is not asked", async () => {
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

  test("a process that slept looks at what came before it doubts", async () => {
    const { call, accept, lines } = watched();
    const one = call();
    const line = accept();
    vi.advanceTimersByTime(500);
    // Late, and only once: then what came is read.
    vi.setSystemTime(Date.now() + 60_000);
    vi.advanceTimersByTime(500);
    line.speak(ping(new Uint8Array(8), true), answer(1));
    vi.advanceTimersByTime(20_000);
    await turn();
    expect([one.events, line.done.includes("destroy"), lines.length]).toEqual([whole, false, 1]);
  });

  test("one that never stood is unreachable, also after others did", () => {
    const { call, accept, lines } = watched();
    call();
    accept().speak(answer(1), goaway(1));
    const one = call();
    vi.advanceTimersByTime(30_000);
    expect(one.failure).toMatchObject({ kind: "unreachable", message: expect.stringMatching(/^cannot connect to/) });
    expect(lines[1]?.done).toContain("destroy");
    expect(lines).toHaveLength(2);
  });

  test("one that says that it is asked too often is left alone for twice as long, on its next connections too", async () => {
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

  test("one that calls for calm for another reason is asked as before", async () => {
    const { call, accept } = watched();
    call();
    accept().speak(goaway(0, 0xb, "too many resets"));
    const line = accept();
    vi.advanceTimersByTime(1_000);
    await turn();
    expect(pings(line)).toBe(1);
  });
});

test("what a broker said is known to the transports after the one that it was said to, and to no other broker's", () => {
  const quiets = createQuiets();
  quiets("http://a").double();
  quiets("http://a").double();
  expect([quiets("http://a").ms(), quiets("http://b").ms()]).toEqual([80_000, 20_000]);
});
