import { expect, vi } from "vitest";
import { directTarget } from "../../../src/cluster/connections/connection-pool.ts";
import { createLookups, type LookupOptions, type Lookups } from "../../../src/cluster/routing/lookup.ts";
import { NewTopics } from "../../../src/cluster/routing/new-topics.ts";
import type { Owner } from "../../../src/cluster/routing/ownership.ts";
import { createSeeds } from "../../../src/cluster/routing/seed-selector.ts";
import { createTopicWaits } from "../../../src/cluster/routing/topic-waits.ts";
import { createEventLog, type DanubeEvent } from "../../../src/events.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import * as Code from "../../../src/wire/code.ts";
import { trackPromise } from "../../support/outcomes.ts";
import { type FakeBroker, type FakeBrokers, type FoundTopic, fakeBrokers } from "./lookup-script.ts";

export const a = "http://a:1";
export const b = "http://b:1";
export const c = "http://c:1";
export const topic = "/default/orders";

/** A broker that responds to every lookup with `response`, and lists `names` if provided. */
export function respondWith(response: FoundTopic | (() => FoundTopic), names?: string[]): FakeBroker {
  return {
    lookup: () => (typeof response === "function" ? response() : response),
    ...(names && { names: listing(names) }),
  };
}

/** Emulates topic listing: returns an exact match if there is one, otherwise all names with the prefix. */
export function listing(names: readonly string[]): (prefix: string) => string[] {
  return (prefix) => (names.includes(prefix) ? [prefix] : names.filter((name) => name.startsWith(prefix)));
}

/** Like `listing`, for Danube 0.17 or later, which rejects a trailing slash. */
export function laterListing(names: readonly string[]): (prefix: string) => string[] {
  const list = listing(names);
  return (prefix) => {
    if (prefix.endsWith("/")) {
      throw new CallFailure("status", "invalid format", { status: Code.InvalidArgument });
    }
    return list(prefix);
  };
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
    newTopics: new NewTopics(),
    waits: createTopicWaits(),
    closed: new AbortController().signal,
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
