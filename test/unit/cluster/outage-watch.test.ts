import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { healthCheck } from "../../../gen/danube/danube_api_wire.ts";
import { directTarget } from "../../../src/cluster/connection-pool.ts";
import type { TokenSource } from "../../../src/cluster/credentials.ts";
import { createOutageWatch } from "../../../src/cluster/outage-watch.ts";
import { createSeeds } from "../../../src/cluster/seeds.ts";
import { createEventLog, type WarningEvent } from "../../../src/events.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import * as Code from "../../../src/wire/code.ts";
import { brokerClient } from "../support/scripted-brokers.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

const a = "http://a:1";
const b = "http://b:1";
const refused = (url: string) => new CallFailure("unreachable", `cannot connect to ${url}`);

/** What a seed says to each question: an answer, a failure, or nothing for ever. */
type Says = "yes" | "nothing" | Error;

function trial(says: Record<string, Says>, token?: TokenSource) {
  const seeds = createSeeds(Object.keys(says));
  const told: string[] = [];
  const events = createEventLog((event) => told.push((event as WarningEvent).message));
  const brokers = brokerClient(async ({ url }) => {
    const word = says[url];
    if (word === "nothing") {
      await new Promise(() => {});
    }
    if (word instanceof Error) {
      throw word;
    }
  }, token);
  const ask = (url: string) => brokers.unary(directTarget(url), healthCheck, {}, { timeoutMs: 60_000 });
  const outages = createOutageWatch(seeds, brokers, events, 60_000);
  return {
    doubt: outages.doubt,
    says,
    told,
    /** Asks again and again, as recovery does, until there is an answer. Gives what ends it. */
    call(timeoutMs = 60_000) {
      const over = outages.trying(timeoutMs);
      let wanted = true;
      const again = (): void => {
        if (wanted) {
          seeds.ask(ask).then(end, () => setTimeout(again, 100));
        }
      };
      const end = () => {
        if (wanted) {
          wanted = false;
          over();
        }
      };
      again();
      return end;
    },
  };
}

describe("when no broker answers", () => {
  test("people are told after a second who was asked, why each failed, and how long it is tried", async () => {
    const { call, told } = trial({ [a]: refused(a), [b]: refused(b) });
    const end = call(30_000);
    await vi.advanceTimersByTimeAsync(999);
    expect(told).toEqual([]);
    await vi.advanceTimersByTimeAsync(501);
    expect(told).toEqual([
      `no broker answers: cannot connect to ${a}; cannot connect to ${b}. Calls go on trying for up to 30 s`,
    ]);
    end();
  });

  test("seeds that accept and say nothing are told of too, when each had its second", async () => {
    const { call, told } = trial({ [a]: "nothing", [b]: "nothing" });
    const end = call();
    await vi.advanceTimersByTimeAsync(1_900);
    expect(told).toEqual([]);
    await vi.advanceTimersByTimeAsync(600);
    expect(told).toEqual([
      expect.stringMatching(/^no broker answers: http:\/\/a:1 says nothing; http:\/\/b:1 says nothing/),
    ]);
    end();
  });

  test("a token that does not come is not blamed on the brokers", async () => {
    const { call, told } = trial({ [a]: "yes" }, () => new Promise(() => {}));
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(told).toEqual([expect.stringContaining("http://a:1 is not called yet: there is no token")]);
    end();
  });

  test("a token function that fails is not, either, and its words are not told", async () => {
    const { call, told } = trial({ [a]: "yes" }, () => Promise.reject(new Error("the password is hunter2")));
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(told).toEqual([expect.stringContaining("http://a:1 is not called yet: there is no token")]);
    expect(told[0]).not.toContain("hunter2");
    end();
  });

  test("a proxy that says so in their place does not hide it", async () => {
    const { call, told } = trial({
      [a]: new CallFailure("status", "no healthy upstream", { status: Code.Unavailable }),
    });
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(told).toEqual([expect.stringContaining("no healthy upstream")]);
    end();
  });

  test("it is told once, however many calls there are and however long it takes; and again when it begins again", async () => {
    const { call, told, says } = trial({ [a]: refused(a) });
    const ends = Array.from({ length: 10 }, () => call());
    await vi.advanceTimersByTimeAsync(30_000);
    for (const end of ends) {
      end();
    }
    call();
    await vi.advanceTimersByTimeAsync(30_000);
    expect(told).toHaveLength(1);
    says[a] = "yes";
    await vi.advanceTimersByTimeAsync(1_000);
    says[a] = refused(a);
    const end = call();
    await vi.advanceTimersByTimeAsync(30_000);
    expect(told).toHaveLength(2);
    end();
  });
});

describe("nothing is told", () => {
  test("of a failover of a second", async () => {
    const { call, told, says } = trial({ [a]: refused(a), [b]: refused(b) });
    call();
    await vi.advanceTimersByTimeAsync(1_050);
    says[b] = "yes";
    await vi.advanceTimersByTimeAsync(5_000);
    expect(told).toEqual([]);
  });

  test.each<[string, Says]>([
    ["away", refused(a)],
    ["silent", "nothing"],
  ])("where a single seed is %s", async (_, word) => {
    const { call, told } = trial({ [a]: word, [b]: "yes" });
    for (let i = 0; i < 10; i++) {
      call();
      await vi.advanceTimersByTimeAsync(700);
    }
    expect(told).toEqual([]);
  });

  test("where a broker refuses what is asked: that is an answer", async () => {
    const { call, told } = trial({ [a]: new CallFailure("status", "who are you?", { status: Code.Unauthenticated }) });
    const end = call();
    await vi.advanceTimersByTimeAsync(5_000);
    expect(told).toEqual([]);
    end();
  });

  test("where the process was held up, and the answers are there to be read", async () => {
    const { call, told, says } = trial({ [a]: refused(a) });
    call();
    await vi.advanceTimersByTimeAsync(200);
    const running = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementation(() => running() + 10_000);
    says[a] = "yes";
    await vi.advanceTimersByTimeAsync(5_000);
    expect(told).toEqual([]);
  });
});

describe("a broker that gives no sign of life while messages wait", () => {
  test("is told of when no seed gives any", async () => {
    const { doubt, told } = trial({ [a]: "nothing" });
    for (let i = 0; i < 20; i++) {
      doubt();
      await vi.advanceTimersByTimeAsync(500);
    }
    expect(told).toEqual([expect.stringContaining("http://a:1 says nothing")]);
  });

  test("is not when another one does", async () => {
    const { doubt, told } = trial({ [a]: "nothing", [b]: "yes" });
    for (let i = 0; i < 20; i++) {
      doubt();
      await vi.advanceTimersByTimeAsync(500);
    }
    expect(told).toEqual([]);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(vi.getTimerCount()).toBe(0);
  });
});

test("no timer is left when nothing is tried", async () => {
  const { call } = trial({ [a]: "nothing" });
  const ends = [call(), call()];
  await vi.advanceTimersByTimeAsync(3_000);
  for (const end of ends) {
    end();
  }
  expect(vi.getTimerCount()).toBe(0);
});
