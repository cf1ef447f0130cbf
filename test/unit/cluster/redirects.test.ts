import { Code } from "@connectrpc/connect";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../src/entries/main.ts";
import { settled, trackPromise } from "../../support/outcomes.ts";
import { connectTo, type FoundTopic, notFound, redirectTo } from "./lookup-script.ts";
import { a, b, c, fails, lookupAmong, respondWith, topic } from "./lookups.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe("Redirect responses", () => {
  test("accepts a redirect once the target broker returns a Connect response", async () => {
    const { find, lookups } = lookupAmong({ [a]: respondWith(redirectTo(c)), [c]: respondWith(connectTo(c)) });
    expect(await find()).toMatchObject({ target: { url: c, behindProxy: undefined }, assigned: true });
    expect(lookups).toEqual([`${a} ${topic}`, `${c} ${topic}`]);
  });

  test("follows a chain of redirects", async () => {
    const { find } = lookupAmong({
      [a]: respondWith(redirectTo(b)),
      [b]: respondWith(redirectTo(c)),
      [c]: respondWith(connectTo(c)),
    });
    const [owner] = await Promise.all([find(), vi.advanceTimersByTimeAsync(20)]);
    expect(owner.target.url).toBe(c);
  });

  test("defaults a redirect address to https only if the seed brokers use TLS", async () => {
    const plaintextLookup = lookupAmong({ [a]: respondWith(redirectTo("c:1")), [c]: respondWith(connectTo("c:1")) });
    expect((await plaintextLookup.find()).target.url).toBe(c);
    const [seed, owner] = ["https://a:1", "https://c:1"];
    const secure = lookupAmong(
      { [seed]: respondWith(redirectTo("c:1")), [owner]: respondWith(connectTo("c:1")) },
      { seeds: [seed], secure: true },
    );
    expect((await secure.find()).target.url).toBe(owner);
  });

  test("applies mapBrokerUrl to the redirect address", async () => {
    const mapBrokerUrl = vi.fn((url: string) => url.replace("container-7", "c").replace("6650", "1"));
    const { find } = lookupAmong(
      { [a]: respondWith(redirectTo("container-7:6650")), [c]: respondWith(connectTo("http://container-7:6650")) },
      { mapBrokerUrl },
    );
    expect(await find()).toMatchObject({ target: { url: c }, brokerUrl: "http://container-7:6650" });
    expect(mapBrokerUrl).toHaveBeenCalledWith("http://container-7:6650");
  });

  test("includes the advertised address in the error for an invalid redirect URL", async () => {
    const bad = await lookupAmong({ [a]: respondWith(redirectTo("http://c/path")) }, { seeds: [a] }).failure();
    expect(bad.kind).toBe("garbled");
    expect(bad.message).toContain("http://c/path");
    const mapped = await lookupAmong(
      { [a]: respondWith(redirectTo(c)) },
      { seeds: [a], mapBrokerUrl: () => "??" },
    ).failure();
    expect(mapped.kind).toBe("garbled");
    expect(mapped.message).toContain(c);
  });

  test("suggests fixes in the error for a redirect to an unreachable broker", async () => {
    const { failure } = lookupAmong({ [a]: respondWith(redirectTo(c)), [b]: respondWith(redirectTo(c)) });
    const reason = await failure();
    expect(reason.kind).toBe("unreachable");
    expect(reason.message).toContain(c);
    expect(reason.message).toContain(a);
    expect(reason.message).toContain("mapBrokerUrl");
    expect(reason.message).toContain("proxy");
  });

  test.each([
    ["the broker is a seed", { seeds: [a, c] }],
    ["the option is set", { mapBrokerUrl: (url: string) => url }],
  ])("does not suggest mapBrokerUrl for an unreachable broker if %s", async (_, options) => {
    const reason = await lookupAmong({ [a]: respondWith(redirectTo(c)) }, options).failure();
    expect(reason.message).toContain(`cannot reach broker ${c}`);
    expect(reason.message).not.toContain("mapBrokerUrl");
  });

  test("tries another seed broker after a redirect to an unreachable broker", async () => {
    const { find } = lookupAmong({ [a]: respondWith(redirectTo(c)), [b]: respondWith(connectTo(b)) });
    expect((await find()).target.url).toBe(b);
  });

  test("warns about an unroutable address but not about a refused connection", async () => {
    const unspecified = lookupAmong({ [a]: respondWith(redirectTo("http://0.0.0.0:6650")) });
    await unspecified.failure();
    expect(unspecified.warnings()).toEqual(["BROKER_ADDRESS"]);

    for (const message of [
      "getaddrinfo ENOTFOUND container-7",
      "failed to lookup address information: Temporary failure in name resolution",
    ]) {
      const unknown = lookupAmong({
        [a]: respondWith(redirectTo("http://container-7:1")),
        "http://container-7:1": fails(new CallFailure("unreachable", message)),
      });
      await unknown.failure();
      expect(unknown.warnings()).toEqual(["BROKER_ADDRESS"]);
    }

    const dead = lookupAmong({ [a]: respondWith(redirectTo(c)) });
    await dead.failure();
    expect(dead.warnings()).toEqual([]);
  });

  test("does not try other seed brokers when the redirect target denies permission", async () => {
    const rejection = new CallFailure("status", "no binding grants", { status: Code.PermissionDenied });
    const { failure } = lookupAmong({
      [a]: respondWith(redirectTo(c)),
      [b]: respondWith(connectTo(b)),
      [c]: fails(rejection),
    });
    expect(await failure()).toBe(rejection);
  });
});

describe("an owner that has not loaded the topic", () => {
  let startedAt = 0;
  beforeEach(() => {
    startedAt = Date.now();
  });
  const changing = (ms: number, earlier: () => FoundTopic, later: () => FoundTopic) =>
    respondWith(() => (Date.now() - startedAt < ms ? earlier() : later()));

  test.each([
    [30, "itself", () => redirectTo(c)],
    [600, "itself", () => redirectTo(c)],
    [600, "the seed", () => redirectTo(a)],
    [600, "no broker", notFound],
  ])("is found soon after it has loaded it in %i ms, while it names %s", async (loadMs, _, unloaded) => {
    const { find } = lookupAmong({
      [a]: respondWith(redirectTo(c)),
      [c]: changing(loadMs, unloaded, () => connectTo(c)),
    });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(loadMs - 1);
    expect(result.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(0.25 * loadMs + 10);
    expect(result.value).toMatchObject({ target: { url: c }, isAuthoritative: true });
  });

  test.each([
    ["names itself", () => redirectTo(c)],
    ["names the seed", () => redirectTo(a)],
    ["does not find it", notFound],
  ])("is never accepted while it %s", async (_, response) => {
    const { failure, lookups, warnings } = lookupAmong({ [a]: respondWith(redirectTo(c)), [c]: respondWith(response) });
    expect(await failure()).toMatchObject({ kind: "refused", message: expect.stringContaining("has not loaded it") });
    expect(lookups.length).toBeLessThan(100);
    expect(warnings()).toEqual([]);
  });

  test("is given up when the seed no longer finds the topic", async () => {
    const { find } = lookupAmong({ [a]: changing(100, () => redirectTo(c), notFound), [c]: respondWith(notFound) });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(200);
    expect(result.value).toMatchObject({ target: { url: a }, assigned: false });
  });

  test("is not polled after the signal aborts", async () => {
    const { find } = lookupAmong({ [a]: respondWith(redirectTo(c)), [c]: respondWith(redirectTo(c)) });
    const controller = new AbortController();
    const result = trackPromise(find(topic, controller.signal));
    await vi.advanceTimersByTimeAsync(250);
    controller.abort();
    await settled();
    expect([result.state, vi.getTimerCount()]).toEqual(["rejected", 0]);
  });
});

test("follows a failover while the target of a redirect hangs", async () => {
  const failoverAt = Date.now() + 3_000;
  const seed = respondWith(() => (Date.now() < failoverAt ? redirectTo(c) : connectTo(a)));
  const result = trackPromise(lookupAmong({ [a]: seed, [c]: { lookup: () => new Promise(() => {}) } }).find());
  await vi.advanceTimersByTimeAsync(4_000);
  expect(result.value).toMatchObject({ target: { url: a }, isAuthoritative: true });
});
