import { expect, vi } from "vitest";
import { directTarget } from "../../../src/cluster/connections/connection-pool.ts";
import { createLookups, type LookupOptions, type Lookups } from "../../../src/cluster/routing/lookup.ts";
import type { Owner } from "../../../src/cluster/routing/ownership.ts";
import { createSeeds } from "../../../src/cluster/routing/seed-selector.ts";
import { createEventLog, type DanubeEvent } from "../../../src/events.ts";
import type { CallFailure } from "../../../src/transport/call-failure.ts";
import { trackPromise } from "../../support/outcomes.ts";
import { type FakeBroker, type FakeBrokers, type FoundTopic, fakeBrokers } from "./lookup-script.ts";

export const a = "http://a:1";
export const b = "http://b:1";
export const c = "http://c:1";
export const topic = "/default/orders";

/** A broker that responds to every lookup with `response`. */
export function respondWith(response: FoundTopic | (() => FoundTopic)): FakeBroker {
  return { lookup: () => (typeof response === "function" ? response() : response) };
}

export function fails(failure: CallFailure): FakeBroker {
  return { lookup: () => Promise.reject(failure) };
}

export interface LookupFixture extends FakeBrokers {
  find(name?: string, signal?: AbortSignal): Promise<Owner>;
  waitForNewOwner: Lookups["waitForNewOwner"];
  /** Returns the error of a failing lookup. Requires fake timers. */
  failure(): Promise<CallFailure>;
  warnings(): string[];
}

/** Creates a lookup over `brokers`. The seeds default to `a` and `b`. */
export function lookupAmong(
  brokers: Record<string, FakeBroker>,
  { seeds = [a, b], ...options }: Partial<Omit<LookupOptions, "seeds">> & { seeds?: string[] } = {},
): LookupFixture {
  const fake = fakeBrokers(brokers);
  const events: DanubeEvent[] = [];
  const { lookup, waitForNewOwner } = createLookups({
    seeds: createSeeds(
      seeds,
      new Map(seeds.map((url) => [`${url} undefined`, fake.client.lastResponse(directTarget(url))])),
    ),
    brokers: fake.client,
    events: createEventLog((event) => events.push(event)),
    attemptTimeoutMs: 5_000,
    secure: false,
    allowInsecure: false,
    gateway: false,
    mapBrokerUrl: undefined,
    ...options,
  });
  const find = (name = topic, signal = new AbortController().signal) => lookup(name, signal);
  return {
    ...fake,
    find,
    waitForNewOwner,
    async failure() {
      const result = trackPromise(find());
      await vi.advanceTimersByTimeAsync(60_000);
      expect(result.state).toBe("rejected");
      return result.value as CallFailure;
    },
    warnings: () => events.map((event) => (event.type === "warning" ? event.code : event.type)),
  };
}
