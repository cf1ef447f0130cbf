import { getEventListeners } from "node:events";
import { expect } from "vitest";
import { isDanubeError } from "../../../src/entries/main.ts";
import { connectAtOnce } from "../support/connect-at-once.ts";
import type { VirtualTime } from "../support/virtual-time.ts";
import { lifetimeBrokers } from "./network.ts";
import type { Kit, Scenario } from "./programs.ts";

/** A disruption that is injected into a running scenario. */
export interface Act {
  name: string;
  /** Injects the disruption. Returns promises that must also settle, or `false` if its target does not exist yet. */
  act(kit: Kit & { abort(): void }): false | Promise<unknown>[];
  /** Error codes that the scenario may receive afterwards. */
  codes: readonly string[];
  /** Milliseconds within which all pending calls must settle. */
  withinMs: number;
  closesClient: boolean;
}

export const sendTimeoutMs = 60;

interface Noted {
  what: string;
  /** `undefined` while it is pending. */
  outcome: string | undefined;
}

/** An injection point between two steps of a scenario. */
export interface Moment {
  /** Number of timers that fire first. */
  timers: number;
  /** Number of microtasks that run after the last of those timers. */
  promises: number;
}

/** Longer than any scenario takes. */
const longMs = 10_000;

/** Runs a scenario and injects `act` at `moment`, or as soon as possible after it. Returns whether it was injected. */
export async function run(
  scenario: Scenario,
  { act, codes, withinMs, closesClient }: Act,
  moment: Moment,
  time: VirtualTime,
): Promise<boolean> {
  const brokers = lifetimeBrokers({ ...scenario, later: time.later });
  const danube = connectAtOnce({
    brokers: brokers.urls,
    transport: brokers.transport,
    attemptTimeoutMs: 20,
    createTimeoutMs: 50,
    sendTimeoutMs,
    backoff: () => 2,
    onEvent: () => {},
    allowInsecure: true,
    ...scenario.options,
    ...(scenario.slowToken && { token: slowToken }),
  });
  function slowToken(): Promise<{ token: string; expiresAtMs: number }> {
    // Tokens are refreshed five seconds early, so this one is stale after one millisecond.
    const token = () => ({ token: "t", expiresAtMs: Date.now() + 5_001 });
    return new Promise((resolve) => time.later(() => resolve(token()), 5));
  }
  const noted: Noted[] = [];
  const user = new AbortController();
  const kit: Kit = { danube, brokers, signal: user.signal, did, next: {} };
  const pending = () => noted.filter(isPending).map(({ what }) => what);

  function did<T>(what: string, promise: Promise<T>): Promise<T | undefined> {
    const note: Noted = { what, outcome: undefined };
    noted.push(note);
    return promise.then(
      (value) => {
        note.outcome = "resolved";
        return value;
      },
      (error) => {
        note.outcome = isDanubeError(error) ? error.code : `not a DanubeError: ${String(error)}`;
        return undefined;
      },
    );
  }

  /** Waits for the background cleanup of abandoned work. */
  function tidied(): Promise<void> {
    return scenario.tidyMs === undefined ? time.settle() : time.advance(scenario.tidyMs);
  }

  /** Expects the client to be closed, with no leaked resources or pending promises. */
  async function closed(): Promise<void> {
    await tidied();
    const left = { pending: pending(), timers: time.timers(), open: brokers.open(), ...danube.status() };
    expect(left).toMatchObject({
      pending: [],
      timers: 0,
      open: 0,
      producers: [],
      subscriptions: [],
      connections: [],
      state: "closed",
    });
    // Calls remain in flight on a transport that ignores aborts, but nothing waits for them.
    expect(scenario.deaf ? [] : brokers.inFlight()).toEqual([]);
    expect(await danube.ready().catch(({ code }) => code)).toBe("CLOSED");
    await danube.close();
  }

  let timers = 0;
  let over = false;
  const acted = Promise.withResolvers<Promise<unknown>[] | undefined>();
  const program = scenario.program(kit).then(() => {
    over = true;
    acted.resolve(undefined);
  });
  async function onTimer(): Promise<void> {
    if (timers++ < moment.timers) {
      return;
    }
    for (let i = 0; i < moment.promises; i++) {
      await undefined;
    }
    const ends = !over && act({ ...kit, abort: () => user.abort("the user's reason") });
    if (ends) {
      over = true;
      acted.resolve(ends);
    }
  }
  const ends = await time.until(acted.promise, longMs, () => void onTimer());
  if (ends) {
    const waiting = noted.filter(isPending);
    const limitMs = withinMs + (closesClient ? 0 : (scenario.slackMs ?? 0));
    const ended = Promise.all([did("the act", Promise.all(ends)), program]);
    // The limit is inclusive.
    await time.until(ended, limitMs + 1).catch(() => expect(waiting.filter(isPending)).toEqual([]));
    await time.until(ended, longMs);
  }
  const outcomes = noted.map(({ what, outcome = "pending" }) => `${what}: ${outcome}`);
  const allowed = new RegExp(`: (${["resolved", ...(ends === undefined ? [] : codes)].join("|")})$`);
  expect(outcomes.filter((outcome) => !allowed.test(outcome))).toEqual([]);
  expect(getEventListeners(user.signal, "abort")).toEqual([]);

  if (ends === undefined || !closesClient) {
    brokers.silence(false);
    await again();
    await tidied();
    if (scenario.again && time.timers() > 2) {
      // Each partition checks for a minute whether a Subscribe without a response reached the broker.
      await time.advance(61_000);
    }
    // An open client keeps one timer for deadlines and one for idle resources.
    expect(time.timers()).toBeLessThanOrEqual(2);
    expect(danube.status()).toMatchObject({ producers: [], subscriptions: [] });
    expect(scenario.deaf ? [] : brokers.inFlight()).toEqual([]);
    await through(danube.close());
  }
  await closed();
  return ends !== undefined;

  /** Verifies that the same client still works. */
  async function again(): Promise<void> {
    await through(kit.producer?.close({ timeoutMs: 0 }) ?? Promise.resolve());
    const producer = await through(danube.createProducer({ topic: "/default/lifetime-again" }));
    await through(producer.send("again"));
    await through(producer.close());
    await through(scenario.again?.(danube) ?? Promise.resolve());
  }

  function through<T>(promise: Promise<T>): Promise<T> {
    return time.until(promise, longMs);
  }
}

function isPending({ outcome }: Noted): boolean {
  return outcome === undefined;
}
