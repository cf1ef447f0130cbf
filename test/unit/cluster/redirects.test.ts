import { Code } from "@connectrpc/connect";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../src/entries/main.ts";
import { settled, trackPromise } from "../../support/outcomes.ts";
import { connectTo, redirectTo } from "./lookup-script.ts";
import { a, b, c, fails, laterListing, listing, lookupAmong, respondWith, topic } from "./lookups.ts";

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
    expect((await find()).target.url).toBe(c);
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

  test("fails with UNAVAILABLE on a redirect loop", async () => {
    const { failure, lookups } = lookupAmong({
      [a]: respondWith(redirectTo(b)),
      [b]: respondWith(redirectTo(c)),
      [c]: respondWith(redirectTo(b)),
    });
    expect(await failure()).toMatchObject({ kind: "status", status: Code.Unavailable });
    expect(lookups.length).toBeLessThan(10);
  });

  test("finds the topic owner through another seed broker after a redirect loop", async () => {
    const brokers = {
      [a]: respondWith(redirectTo(b)),
      [b]: respondWith(redirectTo(a)),
      [c]: respondWith(connectTo(c)),
    };
    const { find } = lookupAmong(brokers, { seeds: [a, b, c] });
    expect((await find()).target.url).toBe(c);
  });

  test("reports the topic as unassigned if topics with the same prefix cause a redirect loop", async () => {
    const names = [`${topic}-part-0`, `${topic}-part-1`];
    const { find } = lookupAmong({ [a]: respondWith(redirectTo(b), names), [b]: respondWith(redirectTo(a), names) });
    expect(await find()).toMatchObject({ assigned: false });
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

  test.each([
    ["queries only the seed brokers", "/default/other", []],
    ["queries all known brokers for an ambiguous topic name", `${topic}-eu`, ["http://d:1"]],
  ])("%s after a redirect to an unreachable broker", async (_, other, extraUrls) => {
    const d = "http://d:1";
    const { find, lookups } = lookupAmong({
      [a]: { lookup: (name) => redirectTo(name === topic ? c : d), names: listing([topic, other]) },
      [d]: respondWith(connectTo(d)),
    });
    // This lookup discovers broker d.
    await find(other);
    lookups.length = 0;
    await find().catch(() => {});
    const seedsAndOwner = [a, c, b];
    expect(lookups).toEqual(
      [...seedsAndOwner, ...(extraUrls.length > 0 ? [b, ...extraUrls] : [])].map((url) => `${url} ${topic}`),
    );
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

describe("topic names with a common prefix", () => {
  const longer = `${topic}-eu`;

  test("accepts a redirect after two seconds if the topic name is unambiguous", async () => {
    const { find, warnings } = lookupAmong({
      [a]: respondWith(redirectTo(c), [topic]),
      [c]: respondWith(redirectTo(c)),
    });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(1_900);
    expect(result.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(100);
    expect([result.value, warnings()]).toMatchObject([{ target: { url: c }, isAuthoritative: false }, []]);
  });

  test("polls all seed brokers if the topic name is ambiguous", async () => {
    let loaded = false;
    const { find } = lookupAmong({
      // The redirect points to the owner of orders-eu. The owner of orders is b, which has not loaded it yet.
      [a]: respondWith(redirectTo(c), [topic, longer]),
      [b]: respondWith(() => (loaded ? connectTo(b) : redirectTo(c))),
      [c]: respondWith(redirectTo(c)),
    });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(500);
    expect(result.state).toBe("pending");
    loaded = true;
    await vi.advanceTimersByTimeAsync(200);
    expect(result.value).toMatchObject({ target: { url: b } });
  });

  test("discovers brokers by looking up other topics in the namespace", async () => {
    const d = "http://d:1";
    const { find } = lookupAmong(
      {
        [a]: {
          lookup: (name) => redirectTo(name === "/default/far" ? d : c),
          names: listing([topic, longer, "/default/far"]),
        },
        [c]: respondWith(redirectTo(c)),
        [d]: respondWith(connectTo(d)),
      },
      { seeds: [a] },
    );
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(300);
    expect(result.value).toMatchObject({ target: { url: d } });
  });

  test("discovers brokers by looking up similarly named topics on Danube 0.17 or later", async () => {
    const d = "http://d:1";
    const shorter = topic.slice(0, -1);
    const names = listing([shorter, topic, longer, "/default/other"]);
    const { find } = lookupAmong(
      {
        [a]: {
          lookup: (name) => redirectTo(name === "/default/other" ? d : c),
          names(prefix) {
            if (prefix.endsWith("/")) {
              throw new Error(`The topic: ${prefix} has an invalid format`);
            }
            return names(prefix);
          },
        },
        [c]: respondWith(redirectTo(c)),
        [d]: respondWith(connectTo(d)),
      },
      { seeds: [a] },
    );
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(300);
    expect(result.value).toMatchObject({ target: { url: d } });
  });

  test("finds the topic owner without looking up all 1,000 topics in the namespace", async () => {
    const d = "http://d:1";
    const topics = Array.from({ length: 1_000 }, (_, i) => `/default/t${String(i).padStart(4, "0")}`);
    const { find, lookups } = lookupAmong(
      {
        [a]: {
          lookup: (name) => redirectTo(topics.indexOf(name) in topics && topics.indexOf(name) < 100 ? d : c),
          names: listing([topic, longer, ...topics]),
        },
        [c]: respondWith(redirectTo(c)),
        [d]: respondWith(connectTo(d)),
      },
      { seeds: [a] },
    );
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(3_000);
    expect(result.value).toMatchObject({ target: { url: d } });
    // Topics are sampled a few dozen at a time, including the one with the common prefix.
    expect(lookups.length).toBeLessThan(500);
    expect(lookups).toContain(`${a} ${longer}`);
  });

  test("queries all known brokers if the topic name may be a suffix of a longer topic name", async () => {
    const names = laterListing([topic]);
    const { find } = lookupAmong({
      // The broker of /plant/default/orders.
      [a]: { ...respondWith(redirectTo(c)), names },
      [b]: respondWith(connectTo(b)),
      [c]: respondWith(redirectTo(c)),
    });
    // A new topic whose second owner is still loading it gets the same responses.
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(1_000);
    expect(result.value).toMatchObject({ target: { url: b } });
  });

  test.each([
    ["/default/t-part-10", "/default/t-part-1"],
    ["/iot/temp/c", "/iot/temp"],
    ["/iot/temp/10", "/iot/temp/1"],
  ])("distinguishes topic %s from %s on brokers that cannot list a namespace", async (name, other) => {
    const { find } = lookupAmong({
      [a]: { ...respondWith(redirectTo(c)), names: laterListing([name, other]) },
      [c]: respondWith(redirectTo(c)),
    });
    // The name is unambiguous, so the lookup waits only for the owner to load the topic.
    const result = trackPromise(find(name));
    await vi.advanceTimersByTimeAsync(2_000);
    expect(result.value).toMatchObject({ target: { url: c } });
  });

  test("follows the redirect if none of several seed brokers confirms topic ownership", async () => {
    const { find, warnings } = lookupAmong({
      [a]: respondWith(redirectTo(c), [topic, longer]),
      [b]: respondWith(redirectTo(c)),
      [c]: respondWith(redirectTo(c)),
    });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(2_900);
    expect(result.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(300);
    expect(result.value).toMatchObject({ target: { url: c } });
    expect(warnings()).toEqual([]);
  });

  test("fails the lookup of an ambiguous topic name if there is only one seed broker", async () => {
    const { failure, warnings } = lookupAmong(
      { [a]: respondWith(redirectTo(c), [topic, longer]), [c]: respondWith(redirectTo(c)) },
      { seeds: [a] },
    );
    const reason = await failure();
    expect(reason).toMatchObject({ kind: "status", status: Code.Unavailable });
    expect(reason.message).toContain(longer);
    expect(warnings()).toEqual(["AMBIGUOUS_OWNER"]);
  });

  test("reports a nonexistent topic as unassigned if its name is a prefix of another topic", async () => {
    const { find } = lookupAmong({ [a]: respondWith(redirectTo(c), [longer]), [c]: respondWith(redirectTo(c)) });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(100);
    expect(result.value).toMatchObject({ target: { url: a, behindProxy: undefined }, assigned: false });
  });

  test("waits before following a redirect if topics cannot be listed", async () => {
    let loaded = false;
    const brokers = {
      [a]: respondWith(redirectTo(c)),
      [b]: respondWith(() => (loaded ? connectTo(b) : redirectTo(c))),
      [c]: respondWith(redirectTo(c)),
    };
    const pending = trackPromise(lookupAmong(brokers).find());
    await vi.advanceTimersByTimeAsync(2_900);
    expect(pending.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(300);
    expect(pending.value).toMatchObject({ target: { url: c } });
    const found = trackPromise(lookupAmong(brokers).find());
    await vi.advanceTimersByTimeAsync(500);
    loaded = true;
    await vi.advanceTimersByTimeAsync(200);
    expect(found.value).toMatchObject({ target: { url: b } });
  });

  test("stops polling without a warning when the signal aborts", async () => {
    const { find, warnings } = lookupAmong({
      [a]: respondWith(redirectTo(c), [topic, longer]),
      [b]: respondWith(redirectTo(c)),
      [c]: respondWith(redirectTo(c)),
    });
    const controller = new AbortController();
    const result = trackPromise(find(topic, controller.signal));
    await vi.advanceTimersByTimeAsync(250);
    controller.abort();
    await settled();
    expect(result.state).not.toBe("pending");
    expect(vi.getTimerCount()).toBe(0);
    expect(warnings()).toEqual([]);
  });
});

describe("slow brokers and topic names with a common prefix", () => {
  const d = "http://d:1";
  const names = listing([topic, `${topic}-eu`, "/default/far"]);
  const delayed = <T>(ms: number, value: T) => new Promise<T>((resolve) => setTimeout(() => resolve(value), ms));

  test("queries a broker that is discovered after the usual wait has ended", async () => {
    const { find } = lookupAmong(
      {
        [a]: { lookup: (name) => (name === "/default/far" ? delayed(4_000, redirectTo(d)) : redirectTo(c)), names },
        [c]: respondWith(redirectTo(c)),
        [d]: respondWith(connectTo(d)),
      },
      { seeds: [a] },
    );
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(60_000);
    expect(result.value).toMatchObject({ target: { url: d }, isAuthoritative: true });
  });

  test("waits for a slow topic owner instead of accepting an unconfirmed redirect", async () => {
    const { find } = lookupAmong({
      [a]: { lookup: () => redirectTo(c), names },
      [b]: { lookup: () => delayed(2_000, connectTo(b)) },
      [c]: respondWith(redirectTo(c)),
    });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(60_000);
    expect(result.value).toMatchObject({ target: { url: b }, isAuthoritative: true });
  });
});

test("gives up on a chain of redirects that never repeats a broker", async () => {
  const urls = Array.from({ length: 40 }, (_, i) => `http://hop-${i}:1`);
  const chain = urls.map((url, i) => [
    url,
    respondWith(i + 1 < urls.length ? redirectTo(urls[i + 1] as string) : connectTo(url)),
  ]);
  const { failure } = lookupAmong(Object.fromEntries(chain), { seeds: urls.slice(0, 1) });
  expect(await failure()).toMatchObject({ message: expect.stringContaining("redirect") });
});
