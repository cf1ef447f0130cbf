import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../../src/entries/main.ts";
import { type VirtualTime, virtualTime } from "../../../support/virtual-time.ts";
import { newSession, openSession } from "./sessions.ts";

let time: VirtualTime;
beforeEach(() => {
  time = virtualTime();
});
afterEach(() => void vi.useRealTimers());

test("unread-stream-blocks-topic: retries the cleanup of an aborted consumer for up to a minute", async () => {
  const subscribe = () => Promise.reject(new CallFailure("deadline", "no answer"));
  const { session, calls } = newSession("exclusive", { subscribe });
  const controller = new AbortController();
  const opening = session.open(controller.signal).catch((reason) => reason);
  await time.advance(5_000);
  controller.abort();
  await opening;
  calls.length = 0;
  await time.advance(61_000);
  expect(calls.splice(0).length).toBeGreaterThan(50);
  await time.advance(60_000);
  expect([calls, time.timers()]).toEqual([[], 0]);
  await session.close();
});

test("ack-timeout-is-fixed: reopens the stream after 25 s without emitting an event", async () => {
  const overrides = { extend: async () => "unsupported" as const, isAlive: async () => false };
  const { session, calls, receive, events } = await openSession("exclusive", overrides);
  receive(1);
  const seen: string[][] = [];
  for (const ms of [20_000, 4_000, 1_000]) {
    calls.length = 0;
    await time.advance(ms);
    session.tick();
    await time.advance(100);
    seen.push([...calls]);
  }
  expect([seen, events]).toEqual([[[], [], ["receive 1"]], ["attached"]]);
});

describe("replay-goes-to-first-stream", () => {
  test.each<[what: string, open: number[], first: number, again: boolean]>([
    ["keeps a new stream that starts at the oldest unacknowledged message", [5, 6], 5, false],
    ["keeps a new stream that starts at an already acknowledged message", [5, 6], 4, false],
    ["keeps a new stream that starts at the next expected message", [], 8, false],
    ["resubscribes if a new stream skips the oldest unacknowledged message", [5, 6], 6, true],
    ["resubscribes if a new stream skips the next expected message", [], 9, true],
  ])("%s", async (_, open, first, expected) => {
    const { session, receive, handle, nextStream } = await openSession();
    for (const offset of [4, 5, 6, 7]) {
      const delivery = receive(offset);
      handle(open.includes(offset) ? undefined : delivery);
    }
    nextStream(true);
    receive(first);
    expect(session.stream?.result).toEqual(expected ? { kind: "resubscribe" } : undefined);
  });

  test("resubscribes only once if successive streams skip the same messages", async () => {
    const { session, receive, nextStream } = await openSession();
    [5, 8].map((offset) => receive(offset));
    const isEnded = (first: number) => {
      nextStream(true);
      receive(first);
      return session.stream?.result !== undefined;
    };
    expect([8, 8, 8, 9].map(isEnded)).toEqual([true, false, false, true]);
  });
});

describe("subscribe-counts-as-connected: after a lost connection", () => {
  /** The consumer reconnects under a new name, and therefore with ID 2. */
  async function renamed(isAlive: () => Promise<boolean>) {
    let consumerId = 0n;
    const trial = await openSession("key-shared", {
      subscribe: async (owner) => ({ owner, consumerId: ++consumerId }),
      supports: async () => false,
      isAlive,
    });
    await time.advance(2_100);
    trial.session.stream?.end({ kind: "failed", reason: new CallFailure("lost", "cut") });
    await time.advance(100);
    expect(trial.calls.splice(0).at(-1)).toBe("receive 2");
    return trial;
  }

  test("closes a stale consumer that reappears on the broker within a minute", async () => {
    const isAlive = vi.fn(async () => false);
    const { calls } = await renamed(isAlive);
    await time.advance(30_000);
    expect(calls).toEqual([]);
    isAlive.mockResolvedValueOnce(true);
    await time.advance(32_000);
    expect([calls, time.timers()]).toEqual([["receive 1"], 0]);
  });

  test("stops polling for a stale consumer when the client closes", async () => {
    (await renamed(async () => false)).closeClient();
    await time.advance(0);
    expect(time.timers()).toBe(0);
  });
});

describe("key-shared-name-expires", () => {
  test("uses a unique consumer name for each session", async () => {
    const [first, second] = [await openSession("key-shared"), await openSession("key-shared")];
    expect(first.calls[0]).toMatch(/^subscribe c-[0-9a-f]{8}$/);
    expect(second.calls[0]).not.toBe(first.calls[0]);
  });

  test.each([
    ["key-shared", 1_900, 1],
    ["key-shared", 2_100, 2],
    ["shared", 60_000, 1],
  ] as const)("a %s consumer that reconnects after %d ms uses %d distinct name(s)", async (type, outageMs, names) => {
    const { session, calls } = await openSession(type);
    await time.advance(10_000);
    await session.check();
    await time.advance(outageMs);
    session.stream?.end({ kind: "moved" });
    await time.advance(100);
    const subscribed = calls.filter((call) => call.startsWith("subscribe"));
    expect([subscribed.length, new Set(subscribed).size]).toEqual([2, names]);
  });
});

describe("key-shared-loses-messages", () => {
  test("a closing consumer acknowledges every handled message except the newest", async () => {
    const { session, receive, handle, acknowledged } = await openSession("key-shared");
    const deliveries = [1, 3, 2].map((offset) => receive(offset));
    await session.pause(new AbortController().signal, () => true);
    deliveries.forEach(handle);
    expect(acknowledged).toEqual([]);
    await Promise.all([session.close(), time.advance(100)]);
    expect(acknowledged.sort()).toEqual([1, 2]);
  });

  test("resubscribes an idle consumer at exponentially increasing intervals", async () => {
    const { session, calls } = await openSession("key-shared");
    const [first] = calls.splice(0);
    const seconds: number[] = [];
    for (let second = 0; second <= 200; second++) {
      session.tick();
      await time.advance(1_000);
      seconds.push(...(calls.splice(0).includes(first as string) ? [second] : []));
    }
    expect(seconds).toEqual([4, 12, 28, 60, 120, 180]);
  });
});
