import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { healthCheck } from "../../../gen/danube/danube_api_wire.ts";
import type { TokenSource } from "../../../src/cluster/auth/credentials.ts";
import { directTarget } from "../../../src/cluster/connections/connection-pool.ts";
import { createOutageMonitor } from "../../../src/cluster/health/outage-monitor.ts";
import { createSeeds } from "../../../src/cluster/routing/seed-selector.ts";
import { createEventLog, type WarningEvent } from "../../../src/events.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import * as Code from "../../../src/wire/code.ts";
import { brokerClient } from "../../support/scripted-brokers.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

const a = "http://a:1";
const b = "http://b:1";
const connectionRefused = (url: string) => new CallFailure("unreachable", `cannot connect to ${url}`);

/** How a seed handles each request: it responds, hangs or fails. */
type BrokerBehavior = "yes" | "nothing" | Error;

function trial(behaviors: Record<string, BrokerBehavior>, token?: TokenSource) {
  const seeds = createSeeds(Object.keys(behaviors));
  const warnings: string[] = [];
  const events = createEventLog((event) => warnings.push((event as WarningEvent).message));
  const brokers = brokerClient(async ({ url }) => {
    const behavior = behaviors[url];
    if (behavior === "nothing") {
      await new Promise(() => {});
    }
    if (behavior instanceof Error) {
      throw behavior;
    }
  }, token);
  const checkHealth = (url: string) => brokers.unary(directTarget(url), healthCheck, {}, { timeoutMs: 60_000 });
  const outages = createOutageMonitor(seeds, brokers, events, 60_000);
  return {
    doubt: outages.probe,
    close: outages.close,
    behaviors,
    warnings,
    /** Retries until a seed responds, as recovery does. Returns a function that stops the retries. */
    call(timeoutMs = 60_000) {
      const endAttempt = outages.trackOperation(timeoutMs);
      let shouldRetry = true;
      const retry = (): void => {
        if (shouldRetry) {
          seeds.query(checkHealth).then(end, () => setTimeout(retry, 100));
        }
      };
      const end = () => {
        if (shouldRetry) {
          shouldRetry = false;
          endAttempt();
        }
      };
      retry();
      return end;
    },
  };
}

describe("when no broker responds", () => {
  test("warns after one second if all seed brokers refuse connections", async () => {
    const { call, warnings } = trial({ [a]: connectionRefused(a), [b]: connectionRefused(b) });
    const end = call(30_000);
    await vi.advanceTimersByTimeAsync(999);
    expect(warnings).toEqual([]);
    await vi.advanceTimersByTimeAsync(501);
    expect(warnings).toEqual([
      `no broker is responding: cannot connect to ${a}; cannot connect to ${b}; retrying for up to 30 s`,
    ]);
    end();
  });

  test("waits one second per unresponsive seed broker before warning", async () => {
    const { call, warnings } = trial({ [a]: "nothing", [b]: "nothing" });
    const end = call();
    await vi.advanceTimersByTimeAsync(1_900);
    expect(warnings).toEqual([]);
    await vi.advanceTimersByTimeAsync(600);
    expect(warnings).toEqual([
      expect.stringMatching(/^no broker is responding: http:\/\/a:1 has not responded; http:\/\/b:1 has not responded/),
    ]);
    end();
  });

  test("attributes the outage to a pending token function instead of the broker", async () => {
    const { call, warnings } = trial({ [a]: "yes" }, () => new Promise(() => {}));
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(warnings).toEqual([expect.stringContaining("http://a:1 not contacted yet (waiting for a token)")]);
    end();
  });

  test("omits the token function's error message from the warning", async () => {
    const { call, warnings } = trial({ [a]: "yes" }, () => Promise.reject(new Error("the password is hunter2")));
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(warnings).toEqual([expect.stringContaining("http://a:1 not contacted yet (waiting for a token)")]);
    expect(warnings[0]).not.toContain("hunter2");
    end();
  });

  test("warns when a proxy responds with UNAVAILABLE", async () => {
    const { call, warnings } = trial({
      [a]: new CallFailure("status", "no healthy upstream", { status: Code.Unavailable }),
    });
    const end = call();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(warnings).toEqual([expect.stringContaining("no healthy upstream")]);
    end();
  });

  test("warns once per outage, regardless of its duration or the number of calls", { tags: "slow" }, async () => {
    const { call, warnings, behaviors } = trial({ [a]: connectionRefused(a) });
    const results = Array.from({ length: 10 }, () => call());
    await vi.advanceTimersByTimeAsync(30_000);
    for (const end of results) {
      end();
    }
    call();
    await vi.advanceTimersByTimeAsync(30_000);
    expect(warnings).toHaveLength(1);
    behaviors[a] = "yes";
    await vi.advanceTimersByTimeAsync(1_000);
    behaviors[a] = connectionRefused(a);
    const end = call();
    await vi.advanceTimersByTimeAsync(59_000);
    expect(warnings).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(warnings).toHaveLength(2);
    end();
  });
});

describe("false alarms", () => {
  test("does not warn about a one-second failover", async () => {
    const { call, warnings, behaviors } = trial({ [a]: connectionRefused(a), [b]: connectionRefused(b) });
    call();
    await vi.advanceTimersByTimeAsync(1_050);
    behaviors[b] = "yes";
    await vi.advanceTimersByTimeAsync(5_000);
    expect(warnings).toEqual([]);
  });

  test.each<[string, BrokerBehavior]>([
    ["unreachable", connectionRefused(a)],
    ["unresponsive", "nothing"],
  ])("does not warn when only one of two seed brokers is %s", async (_, behavior) => {
    const { call, warnings } = trial({ [a]: behavior, [b]: "yes" });
    for (let i = 0; i < 10; i++) {
      call();
      await vi.advanceTimersByTimeAsync(700);
    }
    expect(warnings).toEqual([]);
  });

  test("does not warn when a broker responds with an error status", async () => {
    const { call, warnings } = trial({
      [a]: new CallFailure("status", "who are you?", { status: Code.Unauthenticated }),
    });
    const end = call();
    await vi.advanceTimersByTimeAsync(5_000);
    expect(warnings).toEqual([]);
    end();
  });

  test("does not warn if a blocked event loop delayed the responses", async () => {
    const { call, warnings, behaviors } = trial({ [a]: connectionRefused(a) });
    call();
    await vi.advanceTimersByTimeAsync(200);
    const running = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementation(() => running() + 10_000);
    behaviors[a] = "yes";
    await vi.advanceTimersByTimeAsync(5_000);
    expect(warnings).toEqual([]);
  });
});

describe("an unresponsive broker with queued messages", () => {
  test("warns when no seed broker responds", async () => {
    const { doubt, warnings } = trial({ [a]: "nothing" });
    for (let i = 0; i < 20; i++) {
      doubt();
      await vi.advanceTimersByTimeAsync(500);
    }
    expect(warnings).toEqual([expect.stringContaining("http://a:1 has not responded")]);
  });

  test("does not warn when another seed broker responds", async () => {
    const { doubt, warnings } = trial({ [a]: "nothing", [b]: "yes" });
    for (let i = 0; i < 20; i++) {
      doubt();
      await vi.advanceTimersByTimeAsync(500);
    }
    expect(warnings).toEqual([]);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(vi.getTimerCount()).toBe(0);
  });
});

test("clears its timer after all calls have ended", async () => {
  const { call } = trial({ [a]: "nothing" });
  const results = [call(), call()];
  await vi.advanceTimersByTimeAsync(3_000);
  for (const end of results) {
    end();
  }
  expect(vi.getTimerCount()).toBe(0);
});

test("does not warn after close(), even if a probe is still pending", async () => {
  const { doubt, close, warnings } = trial({ [a]: "nothing" });
  doubt();
  close();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(warnings).toEqual([]);
});

test("ignores the unanswered query of a Worker request that has ended", async () => {
  const seeds = createSeeds([a]);
  const hang = () => new Promise<never>(() => {});
  void seeds.query(hang);
  await vi.advanceTimersByTimeAsync(5_000);
  const events = createEventLog(() => {});
  const end = createOutageMonitor(seeds, brokerClient(hang), events, 60_000).trackOperation(60_000);
  await vi.advanceTimersByTimeAsync(900);
  expect(events.warnings()).toEqual([]);
  void seeds.query(hang);
  await vi.advanceTimersByTimeAsync(600);
  expect(events.warnings()).toMatchObject([{ code: "NO_BROKER_ANSWERS" }]);
  end();
});
