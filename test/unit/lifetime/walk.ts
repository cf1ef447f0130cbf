import { getEventListeners } from "node:events";
import { expect } from "vitest";
import { isDanubeError } from "../../../src/entries/main.ts";
import { connectAtOnce } from "../support/connect-at-once.ts";
import type { VirtualTime } from "../support/virtual-time.ts";
import { lifetimeBrokers } from "./network.ts";
import type { Kit, Scenario } from "./programs.ts";

/** What is done to a program in the middle of it. */
export interface Act {
  name: string;
  /** Does it. `false`: there is nothing yet to do it to. What it gives is to come to an end with the rest. */
  act(kit: Kit & { abort(): void }): false | Promise<unknown>[];
  /** What the program may then be told. */
  codes: readonly string[];
  /** Within so many milliseconds everything is settled that waited for an answer. */
  withinMs: number;
  closesClient: boolean;
}

export const sendTimeoutMs = 60;

interface Noted {
  what: string;
  /** `undefined` while it is pending. */
  outcome: string | undefined;
}

/** A moment between two steps of what a program does. */
export interface Moment {
  /** After so many timers, … */
  timers: number;
  /** … and when so many promises, one after the other, have gone on since. */
  promises: number;
}

/** Longer than any scenario takes. */
const longMs = 10_000;

/** Runs a scenario and does `act` at a moment, or when it can first be done after it. Gives whether it came to that. */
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
    // It is renewed five seconds early: it has expired with the next millisecond.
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
        note.outcome = isDanubeError(error) ? error.code : `no DanubeError: ${String(error)}`;
        return undefined;
      },
    );
  }

  /** What was given up, and goes on in the background, is over. */
  function tidied(): Promise<void> {
    return scenario.tidyMs === undefined ? time.settle() : time.advance(scenario.tidyMs);
  }

  /** Nothing is left of it, and nothing is left to wait for. */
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
    // Where a transport takes no notice, calls stay on it; but nobody waits for them.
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
    // Limits are included.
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
      // Each partition looks for a minute whether a Subscribe without an answer has arrived.
      await time.advance(61_000);
    }
    // Of deadlines and of what is idle, as long as the client is open.
    expect(time.timers()).toBeLessThanOrEqual(2);
    expect(danube.status()).toMatchObject({ producers: [], subscriptions: [] });
    expect(scenario.deaf ? [] : brokers.inFlight()).toEqual([]);
    await through(danube.close());
  }
  await closed();
  return ends !== undefined;

  /** The same client goes on as if nothing had been. */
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
