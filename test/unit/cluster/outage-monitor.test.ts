import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { healthCheck } from "../../../gen/danube/danube_api_wire.ts";
import type { TokenSource } from "../../../src/cluster/auth/credentials.ts";
import { directTarget } from "../../../src/cluster/connections/connection-pool.ts";
import { createOutageWatch } from "../../../src/cluster/health/outage-monitor.ts";
import { createSeeds } from "../../../src/cluster/routing/seed-selector.ts";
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

/** How a seed handles each request: it responds, hangs or fails. */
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
    close: outages.close,
    says,
    told,
    /** Retries until a seed responds, as recovery does. Returns a function that stops the retries. */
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

describe("when no broker responds", () => {
  test("warns after one second if all seed brokers refuse connections", async () => {
    const { call, told } = trial({ [a]: refused(a), [b]: refused(b) });
    const end = call(30_000);
    await vi.advanceTimersByTimeAsync(999);
    expect(told).toEqual([]);
    await vi.advanceTimersByTimeAsync(501);
    expect(told).toEqual([
      `no broker is responding: cannot connect to ${a}; cannot connect to ${b}; retrying for up to 30 s`,
    ]);
    end();
  });

  test("waits one second per unresponsive seed broker before warning", async () => {
    const { call, told } = trial({ [a]: "nothing", [b]: "nothing" });
    const end = call();
    await vi.advanceTimersByTimeAsync(1_900);
    expect(told).toEqual([]);
    await vi.advanceTimersByTimeAsync(600);
    expect(told).toEqual([
      expect.stringMatching(/^no broker is responding: http:\/\/a:1 has not responded; http:\/\/b:1 has not responded/),
    ]);
    end();
  });

  test("attributes the outage to a pending token function instead of the broker", async () => {
    const { call, told } = trial({ [a]: "yes" }, () => new Promise(() => {}));
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(told).toEqual([expect.stringContaining("http://a:1 not contacted yet (waiting for a token)")]);
    end();
  });

  test("omits the token function's error message from the warning", async () => {
    const { call, told } = trial({ [a]: "yes" }, () => Promise.reject(new Error("the password is hunter2")));
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(told).toEqual([expect.stringContaining("http://a:1 not contacted yet (waiting for a token)")]);
    expect(told[0]).not.toContain("hunter2");
    end();
  });

  test("warns when a proxy responds with UNAVAILABLE", async () => {
    const { call, told } = trial({
      [a]: new CallFailure("status", "no healthy upstream", { status: Code.Unavailable }),
    });
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(told).toEqual([expect.stringContaining("no healthy upstream")]);
    end();
  });

  test("warns once per outage, regardless of its duration or the number of calls", async () => {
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

describe("false alarms", () => {
  test("does not warn about a one-second failover", async () => {
    const { call, told, says } = trial({ [a]: refused(a), [b]: refused(b) });
    call();
    await vi.advanceTimersByTimeAsync(1_050);
    says[b] = "yes";
    await vi.advanceTimersByTimeAsync(5_000);
    expect(told).toEqual([]);
  });

  test.each<[string, Says]>([
    ["unreachable", refused(a)],
    ["unresponsive", "nothing"],
  ])("does not warn when only one of two seed brokers is %s", async (_, word) => {
    const { call, told } = trial({ [a]: word, [b]: "yes" });
    for (let i = 0; i < 10; i++) {
      call();
      await vi.advanceTimersByTimeAsync(700);
    }
    expect(told).toEqual([]);
  });

  test("does not warn when a broker responds with an error status", async () => {
    const { call, told } = trial({ [a]: new CallFailure("status", "who are you?", { status: Code.Unauthenticated }) });
    const end = call();
    await vi.advanceTimersByTimeAsync(5_000);
    expect(told).toEqual([]);
    end();
  });

  test("does not warn if a blocked event loop delayed the responses", async () => {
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

describe("an unresponsive broker with queued messages", () => {
  test("warns when no seed broker responds", async () => {
    const { doubt, told } = trial({ [a]: "nothing" });
    for (let i = 0; i < 20; i++) {
      doubt();
      await vi.advanceTimersByTimeAsync(500);
    }
    expect(told).toEqual([expect.stringContaining("http://a:1 has not responded")]);
  });

  test("does not warn when another seed broker responds", async () => {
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

test("clears its timer after all calls have ended", async () => {
  const { call } = trial({ [a]: "nothing" });
  const ends = [call(), call()];
  await vi.advanceTimersByTimeAsync(3_000);
  for (const end of ends) {
    end();
  }
  expect(vi.getTimerCount()).toBe(0);
});

test("does not warn after close(), even if a probe is still pending", async () => {
  const { doubt, close, told } = trial({ [a]: "nothing" });
  doubt();
  close();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(told).toEqual([]);
});

test("ignores the unanswered query of a Worker request that has ended", async () => {
  const seeds = createSeeds([a]);
  const never = () => new Promise<never>(() => {});
  void seeds.ask(never);
  await vi.advanceTimersByTimeAsync(5_000);
  const events = createEventLog(() => {});
  const end = createOutageWatch(seeds, brokerClient(never), events, 60_000).trying(60_000);
  await vi.advanceTimersByTimeAsync(900);
  expect(events.warnings()).toEqual([]);
  void seeds.ask(never);
  await vi.advanceTimersByTimeAsync(600);
  expect(events.warnings()).toMatchObject([{ code: "NO_BROKER_ANSWERS" }]);
  end();
});
