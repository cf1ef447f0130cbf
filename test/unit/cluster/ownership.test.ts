import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createOwnership, type Owner } from "../../../src/cluster/routing/ownership.ts";
import { DanubeError } from "../../../src/errors.ts";
import { createEventLog, type DanubeEvent } from "../../../src/events.ts";
import { createSweeper } from "../../../src/lib/timers.ts";
import { rejection, settled, trackPromise } from "../../support/outcomes.ts";

const topic = "/default/t";
const cause = new DanubeError("UNAVAILABLE", "gone");

const ownerAt = (url: string, options: Partial<Owner> = {}): Owner => ({
  topic,
  target: { url, behindProxy: undefined },
  brokerUrl: `${url}/advertised`,
  assigned: true,
  isAuthoritative: true,
  ...options,
});

function setUp() {
  const lookups: { topic: string; signal: AbortSignal; respond(owner: Owner): void; fail(reason: unknown): void }[] =
    [];
  const events: DanubeEvent[] = [];
  const isServing = vi.fn(async () => true);
  const ownership = createOwnership(
    (name, signal) =>
      new Promise((resolve, reject) => {
        lookups.push({ topic: name, signal, respond: resolve, fail: reject });
      }),
    createEventLog((event) => events.push(event)),
    createSweeper(60_000),
    isServing,
  );
  /** Runs a lookup that resolves to `owner`. */
  const resolveOwner = async (owner: Owner) => {
    const pending = ownership.owner(owner.topic);
    await settled();
    lookups.at(-1)?.respond(owner);
    return pending;
  };
  return { ownership, lookups, events, resolveOwner, isServing };
}

describe("owner()", () => {
  test("shares one lookup per topic between concurrent callers", async () => {
    const { ownership, lookups } = setUp();
    const pending = Array.from({ length: 10 }, () => ownership.owner(topic));
    void ownership.owner("/default/other");
    await settled();
    expect(lookups.map((lookup) => lookup.topic)).toEqual([topic, "/default/other"]);
    const owner = ownerAt("http://a");
    lookups[0]?.respond(owner);
    expect(new Set(await Promise.all(pending))).toEqual(new Set([owner]));
    expect(await ownership.owner(topic)).toBe(owner);
    expect(ownership.status()).toEqual([owner]);
  });

  test("rejects all waiting callers when a lookup fails", async () => {
    const { ownership, lookups } = setUp();
    const pending = [rejection(ownership.owner(topic)), rejection(ownership.owner(topic))];
    await settled();
    const reason = new Error("no seed");
    lookups[0]?.fail(reason);
    expect(await Promise.all(pending)).toEqual([reason, reason]);
    void ownership.owner(topic);
    await settled();
    expect(lookups).toHaveLength(2);
    expect(ownership.status()).toEqual([]);
  });

  test("does not cache an unassigned topic", async () => {
    const { ownership, lookups, events, resolveOwner } = setUp();
    expect(await resolveOwner(ownerAt("http://seed", { assigned: false }))).toMatchObject({ assigned: false });
    expect(ownership.status()).toEqual([]);
    expect(events).toEqual([]);
    void ownership.owner(topic);
    await settled();
    expect(lookups).toHaveLength(2);
  });

  test("aborts a lookup when no callers are waiting", async () => {
    const { ownership, lookups } = setUp();
    const controller = new AbortController();
    const pending = rejection(ownership.owner(topic, controller.signal));
    await settled();
    controller.abort(new Error("left"));
    expect(await pending).toMatchObject({ message: "left" });
    expect(lookups[0]?.signal.aborted).toBe(true);
    lookups[0]?.respond(ownerAt("http://stale"));
    await settled();
    expect(ownership.status()).toEqual([]);
  });

  test("returns a cached owner even if the signal is aborted", async () => {
    const { ownership, resolveOwner } = setUp();
    const owner = await resolveOwner(ownerAt("http://a"));
    expect(await ownership.owner(topic, AbortSignal.abort())).toBe(owner);
  });

  test('emits an "owner-found" event after a lookup', async () => {
    const { events, resolveOwner } = setUp();
    await resolveOwner(ownerAt("http://a"));
    expect(events).toEqual([{ type: "owner-found", topic, url: "http://a", brokerUrl: "http://a/advertised" }]);
  });
});

test("a topic counts as new for ten seconds after a lookup has found it missing or loading", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const ownership = createOwnership(
    async (name, _, onLoading) => {
      if (name === "loading") {
        onLoading?.();
      }
      return ownerAt("http://a", { topic: name, assigned: name !== "missing" });
    },
    createEventLog(() => {}),
    { add() {}, close() {} },
  );
  const names = ["missing", "loading", "served"];
  await Promise.all(names.map((name) => ownership.owner(name)));
  expect([names.filter(ownership.isNew), ownership.status().length]).toEqual([["missing", "loading"], 2]);
  vi.advanceTimersByTime(10_000);
  expect(names.filter(ownership.isNew)).toEqual([]);
});

describe("invalidate()", () => {
  test('evicts the cached topic owner and emits an "owner-lost" event', async () => {
    const { ownership, resolveOwner, events } = setUp();
    ownership.invalidate(await resolveOwner(ownerAt("http://a")), cause);
    expect(ownership.status()).toEqual([]);
    expect(events.at(-1)).toEqual({ type: "owner-lost", topic, url: "http://a", error: cause });
    expect((await resolveOwner(ownerAt("http://b"))).target.url).toBe("http://b");
  });

  test('emits only one "owner-lost" event if the same owner is evicted twice', async () => {
    const { ownership, resolveOwner, events } = setUp();
    const owner = await resolveOwner(ownerAt("http://a"));
    ownership.invalidate(owner, cause);
    ownership.invalidate(owner, cause);
    expect(events.filter(({ type }) => type === "owner-lost")).toHaveLength(1);
  });

  test("keeps a newer topic owner when an outdated owner is evicted", async () => {
    const { ownership, resolveOwner, isServing } = setUp();
    const old = await resolveOwner(ownerAt("http://a"));
    ownership.invalidate(old, cause);
    const current = await resolveOwner(ownerAt("http://b"));
    ownership.invalidate(old, cause);
    // The same broker, from a different lookup: the failure may be old, so the broker is queried once.
    ownership.invalidate(ownerAt("http://b"), cause);
    expect(ownership.status()).toEqual([current]);
    expect(await ownership.owner(topic)).toBe(current);
    expect(await ownership.owner(topic)).toBe(current);
    expect(isServing).toHaveBeenCalledOnce();
  });

  test("does not affect other topics", async () => {
    const { ownership, resolveOwner } = setUp();
    const owner = await resolveOwner(ownerAt("http://a"));
    const other = await resolveOwner(ownerAt("http://a", { topic: "/default/other" }));
    ownership.invalidate(owner, cause);
    expect(ownership.status()).toEqual([other]);
  });
});

describe("confirm()", () => {
  test("caches the confirmed broker as the owner of an unassigned topic", async () => {
    const { ownership, resolveOwner, events, lookups } = setUp();
    const found = await resolveOwner(ownerAt("http://seed", { assigned: false }));
    const confirmed = ownership.confirm(found);
    expect(confirmed).toEqual({ ...found, assigned: true });
    expect(await ownership.owner(topic)).toBe(confirmed);
    expect(lookups).toHaveLength(1);
    expect(events.map(({ type }) => type)).toEqual(["owner-found"]);
    ownership.invalidate(confirmed, cause);
    expect(ownership.status()).toEqual([]);
  });

  test("requireLookup() forces one lookup of a topic that was unassigned", async () => {
    const { ownership, resolveOwner, lookups } = setUp();
    ownership.confirm(ownership.confirm(await resolveOwner(ownerAt("http://proxy", { assigned: false }))));
    for (let i = 0; i < 2; i++) {
      ownership.requireLookup(topic);
      const owner = ownership.owner(topic);
      await settled();
      expect(lookups).toHaveLength(2);
      lookups[1]?.respond(ownerAt("http://a"));
      expect(await owner).toMatchObject({ target: { url: "http://a" } });
    }
  });

  test("returns the same object for an owner that is already cached", async () => {
    const { ownership, resolveOwner, events } = setUp();
    const owner = await resolveOwner(ownerAt("http://a"));
    expect(ownership.confirm(owner)).toBe(owner);
    expect(ownership.status()).toEqual([owner]);
    expect(events).toHaveLength(1);
  });

  test("restores an evicted topic owner to the cache", async () => {
    const { ownership, resolveOwner } = setUp();
    const owner = await resolveOwner(ownerAt("http://a"));
    ownership.invalidate(owner, cause);
    ownership.confirm(owner);
    expect(ownership.status()).toEqual([owner]);
  });

  test("does not overwrite the cache if a different topic owner is cached", async () => {
    const { ownership, resolveOwner } = setUp();
    const found = await resolveOwner(ownerAt("http://seed", { assigned: false }));
    const other = await resolveOwner(ownerAt("http://b"));
    expect(ownership.confirm(found)).toMatchObject({ target: { url: "http://seed" }, assigned: true });
    expect(ownership.status()).toEqual([other]);
  });
});

describe("stale lookup results", () => {
  test("does not cache the result of a lookup that started before forget()", async () => {
    const { ownership, lookups, resolveOwner } = setUp();
    const found = await resolveOwner(ownerAt("http://seed", { assigned: false }));
    // A second, slow lookup starts before the first caller has created the topic.
    const slow = trackPromise(ownership.owner(topic));
    await settled();
    const confirmed = ownership.confirm(found);
    ownership.invalidate(confirmed, cause);
    lookups[1]?.respond(ownerAt("http://seed"));
    await settled();
    expect(slow.state).not.toBe("pending");
    expect(ownership.status()).toEqual([]);
  });
});

test("forget() evicts a topic owner that was confirmed twice", async () => {
  const { ownership, resolveOwner, events } = setUp();
  const unassigned = ownerAt("http://a", { assigned: false });
  const first = ownership.confirm(unassigned);
  const second = ownership.confirm(unassigned);
  expect(second).toBe(first);
  ownership.invalidate(second, cause);
  expect(ownership.status()).toEqual([]);
  expect(events.map(({ type }) => type)).toEqual(["owner-found", "owner-lost"]);
  await resolveOwner(ownerAt("http://b"));
  expect(ownership.confirm(unassigned)).not.toBe(ownership.status()[0]);
});

describe("unused owners", () => {
  test("evicts the cached owner of a topic that is no longer in use", async () => {
    vi.useFakeTimers();
    try {
      const { ownership, resolveOwner } = setUp();
      const releases = [ownership.retain(topic), ownership.retain(topic)];
      await resolveOwner(ownerAt("http://a"));
      await resolveOwner(ownerAt("http://b", { topic: "/default/other" }));
      await vi.advanceTimersByTimeAsync(60_000);
      expect(ownership.status().map((owner) => owner.topic)).toEqual([topic]);
      expect(vi.getTimerCount()).toBe(0);
      releases[0]?.();
      releases[0]?.();
      await vi.advanceTimersByTimeAsync(60_000);
      expect(ownership.status()).toHaveLength(1);
      releases[1]?.();
      await vi.advanceTimersByTimeAsync(60_000);
      expect(ownership.status()).toEqual([]);
      expect(vi.getTimerCount()).toBe(0);
    } finally {
      vi.useRealTimers();
    }
  });

  test("resolves a pending lookup even if the topic's cache entry was evicted", async () => {
    vi.useFakeTimers();
    try {
      const { ownership, lookups } = setUp();
      ownership.retain(topic)();
      const pending = ownership.owner(topic);
      await settled();
      await vi.advanceTimersByTimeAsync(60_000);
      lookups[0]?.respond(ownerAt("http://a"));
      expect((await pending).target.url).toBe("http://a");
    } finally {
      vi.useRealTimers();
    }
  });
});
