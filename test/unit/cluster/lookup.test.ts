import { Code } from "@connectrpc/connect";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CallFailure } from "../../../src/entries/main.ts";
import { trackPromise } from "../../support/outcomes.ts";
import { connectTo, type FakeBroker, notFound, redirectTo } from "./lookup-script.ts";
import { a, b, c, fails, lookupAmong, respondWith, topic } from "./lookups.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const silent: FakeBroker = { lookup: () => new Promise(() => {}) };

describe("bootstrap brokers", () => {
  test("starts the next lookup at the seed broker that last responded", async () => {
    const { find, lookups } = lookupAmong({ [b]: respondWith(connectTo(b)) });
    expect((await find()).target.url).toBe(b);
    expect(lookups).toEqual([`${a} ${topic}`, `${b} ${topic}`]);
    lookups.length = 0;
    await find();
    expect(lookups).toEqual([`${b} ${topic}`]);
  });

  test("wraps around the seed list when the preferred seed broker fails", async () => {
    const { find, lookups, brokers } = lookupAmong({ [b]: respondWith(connectTo(b)) }, { seeds: [a, b, c] });
    await find();
    delete brokers[b];
    brokers[a] = respondWith(connectTo(a));
    lookups.length = 0;
    expect((await find()).target.url).toBe(a);
    expect(lookups.map((call) => call.split(" ")[0])).toEqual([b, c, a]);
  });

  test("queries the next seed broker after one second without a response", async () => {
    const { find } = lookupAmong({ [a]: silent, [b]: respondWith(connectTo(b)) });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(999);
    expect(result.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(1);
    expect(result.value).toMatchObject({ target: { url: b } });
  });

  test("waits longer for a seed broker that is responding to other lookups", async () => {
    const slow = { lookup: (name: string) => (name === topic ? new Promise<never>(() => {}) : connectTo(a)) };
    const { find } = lookupAmong({ [a]: slow, [b]: respondWith(connectTo(b)) });
    const result = trackPromise(find());
    await vi.advanceTimersByTimeAsync(900);
    await find("/default/other");
    await vi.advanceTimersByTimeAsync(1_099);
    expect(result.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(1);
    expect(result.value).toMatchObject({ target: { url: b } });
  });

  test("does not try other seed brokers after a non-retryable error", async () => {
    for (const code of [Code.PermissionDenied, Code.Unauthenticated, Code.InvalidArgument]) {
      const rejection = new CallFailure("status", "no", { status: code });
      const { failure, lookups } = lookupAmong({ [a]: fails(rejection), [b]: respondWith(connectTo(b)) });
      expect(await failure()).toBe(rejection);
      expect(lookups).toHaveLength(1);
    }
  });

  test("skips an unavailable seed broker", async () => {
    const { find } = lookupAmong({
      [a]: fails(new CallFailure("status", "no leader", { status: Code.Unavailable })),
      [b]: respondWith(connectTo(b)),
    });
    expect((await find()).target.url).toBe(b);
  });

  test("aggregates the failures of all seed brokers into one error", async () => {
    const { failure } = lookupAmong({ [a]: fails(new CallFailure("garbled", "a is a web server")) });
    const reason = await failure();
    expect(reason).toBeInstanceOf(CallFailure);
    expect(reason.kind).toBe("unreachable");
    expect(reason.message).toMatch(/a is a web server.*cannot connect to http:\/\/b:1/);
    expect((reason.cause as AggregateError).errors).toHaveLength(2);
  });

  test("rethrows the original failure if there is only one seed broker", async () => {
    const garbled = new CallFailure("garbled", "a web server");
    const { failure } = lookupAmong({ [a]: fails(garbled) }, { seeds: [a] });
    expect(await failure()).toBe(garbled);
  });
});

describe("Connect responses", () => {
  test("uses the responding broker's URL instead of the advertised address", async () => {
    for (const advertised of ["http://0.0.0.0:6650", "http://container-7:6650", "http://b:1", ""]) {
      const { find } = lookupAmong({ [a]: respondWith(connectTo(advertised)) });
      expect((await find()).target).toEqual({ url: a, behindProxy: undefined });
    }
  });

  test("uses the responding broker's URL even if the advertised address is invalid", async () => {
    const { find } = lookupAmong({ [a]: respondWith(connectTo("my broker:6650")) });
    expect((await find()).target.url).toBe(a);
  });

  test("returns the broker's advertised URL as brokerUrl", async () => {
    const { find } = lookupAmong({
      [a]: respondWith(connectTo("http://x:1", { brokerUrl: "http://broker-1.danube:6650" })),
    });
    expect(await find()).toMatchObject({ topic, brokerUrl: "http://broker-1.danube:6650", assigned: true });
  });

  test("falls back to the connect URL when a broker omits brokerUrl", async () => {
    const { find } = lookupAmong({ [a]: respondWith(connectTo("x:6650", { brokerUrl: "" })) });
    expect((await find()).brokerUrl).toBe("x:6650");
  });
});

describe("NOT_FOUND responses", () => {
  test("reports the topic as unassigned after a NOT_FOUND response", async () => {
    const { find, lookups } = lookupAmong({ [b]: respondWith(notFound) });
    expect(await find()).toEqual({
      topic,
      target: { url: b, behindProxy: undefined },
      brokerUrl: b,
      assigned: false,
      isAuthoritative: false,
    });
    expect(lookups).toHaveLength(2);
  });
});

describe("proxy mode", () => {
  const viaProxy = (name: string) => ({ proxy: true, brokerUrl: name });
  const [one, two] = ["http://broker-1:6650", "http://broker-2:6650"] as const;
  const proxied = viaProxy(two);

  test("routes calls to the proxy and identifies the broker behind the proxy", async () => {
    const { find, lookups } = lookupAmong({ [a]: respondWith(connectTo("http://proxy:1", proxied)) });
    expect(await find()).toMatchObject({
      target: { url: "http://proxy:1", behindProxy: two },
      brokerUrl: two,
      assigned: true,
      isAuthoritative: true,
    });
    expect(lookups).toHaveLength(1);
  });

  test("confirms a redirect by querying the target broker through the proxy", async () => {
    const seed = respondWith(redirectTo("http://proxy:1", proxied));
    const owner = lookupAmong({ [a]: seed, [two]: respondWith(connectTo("http://proxy:1", proxied)) });
    expect(await owner.find()).toMatchObject({
      target: { url: "http://proxy:1", behindProxy: two },
      isAuthoritative: true,
    });
    expect(owner.lookups).toEqual([`${a} ${topic}`, `${two} ${topic}`]);
  });

  test("repeats the lookup when a broker behind the proxy is down", async () => {
    const dead = redirectTo("http://proxy:1", viaProxy(one));
    const { failure } = lookupAmong({ [a]: respondWith(dead) }, { seeds: [a] });
    const reason = await failure();
    expect(reason).toMatchObject({ kind: "status", status: Code.Unavailable });
    expect(reason.message).toMatch(/cannot reach broker http:\/\/broker-1:6650 through http:\/\/proxy:1: upstream/);

    let responseCount = 0;
    const next = respondWith(() => (responseCount++ === 0 ? dead : connectTo("http://proxy:1", viaProxy(two))));
    expect((await lookupAmong({ [a]: next }, { seeds: [a] }).find()).target.behindProxy).toBe(two);
  });

  test("applies mapBrokerUrl to the proxy address but not to the broker URL", async () => {
    const mapBrokerUrl = (url: string) => url.replace("proxy", "127.0.0.1");
    const { find } = lookupAmong({ [a]: respondWith(connectTo("proxy:1", proxied)) }, { mapBrokerUrl });
    expect((await find()).target).toMatchObject({ url: "http://127.0.0.1:1", behindProxy: "http://broker-2:6650" });
  });
});

describe("gateway mode", () => {
  test("routes all calls through the gateway and specifies the topic owner's URL", async () => {
    const broker = "http://broker-2:6650";
    for (const response of [connectTo(broker), redirectTo(broker)]) {
      const { find } = lookupAmong(
        { [a]: respondWith(response), [broker]: respondWith(connectTo(broker)) },
        { gateway: true },
      );
      expect((await find()).target).toEqual({ url: a, behindProxy: broker });
    }
  });

  test("does not specify an owner URL for an unassigned topic", async () => {
    const { find } = lookupAmong({ [a]: respondWith(notFound) }, { gateway: true });
    expect(await find()).toMatchObject({ target: { url: a, behindProxy: undefined }, assigned: false });
  });
});

describe("invalid or excessive advertised addresses", () => {
  test("limits the number of cached broker addresses", { tags: "slow" }, async () => {
    let redirectCount = 0;
    // Each lookup is redirected to a different broker that does not exist.
    const { find, lookups } = lookupAmong(
      { [a]: respondWith(() => redirectTo(`http://made-up-${++redirectCount}:1`)) },
      { seeds: [a], attemptTimeoutMs: 10, maxKnownTargets: 64 },
    );
    for (let i = 0; i < 100; i++) {
      const result = trackPromise(find());
      await vi.advanceTimersByTimeAsync(2_000);
      expect(result.state).toBe("rejected");
      lookups.splice(0, i < 99 ? lookups.length : 0);
    }
    expect(new Set(lookups).size).toBeLessThan(78);
  });

  test.each(["http:", "https:"])("rejects a 1 MB %s address and truncates it in the error", async (scheme) => {
    const { failure } = lookupAmong(
      { [a]: respondWith(redirectTo(`${scheme}//${"a".repeat(1_000_000)}:1`)) },
      { seeds: [a] },
    );
    const { kind, message } = await failure();
    expect(kind).toBe("garbled");
    expect(message.length).toBeLessThan(1_000);
  });
});

describe("TLS-terminating proxies", () => {
  const proxied = { proxy: true, brokerUrl: "http://broker-1:6650" };
  const find = (seeds: string[], advertised: string, options = {}) => {
    const [seed = ""] = seeds;
    const lookup = lookupAmong({ [seed]: respondWith(connectTo(advertised, proxied)) }, { seeds, ...options });
    return lookup.find();
  };

  test.each([
    ["https://danube.example:8443", "http://danube.example:8443"],
    ["https://danube.example:8443", "danube.example:8443"],
    ["https://danube.example:8443", "http://DANUBE.example.:8443/"],
    ["https://danube.example", "http://danube.example:443"],
    ["https://danube.example", "http://danube.example"],
    ["https://[::1]:8443", "http://[0:0:0:0:0:0:0:1]:8443"],
    ["http://danube.example:8080", "https://danube.example:8080"],
  ])("uses the seed URL %s for the advertised address %s", async (seed, advertised) => {
    for (const secure of [true, false]) {
      const { target } = await find([seed], advertised, { secure: secure && seed.startsWith("https:") });
      expect(target).toEqual({ url: seed, behindProxy: proxied.brokerUrl, advertised });
    }
  });

  test("matches the result of mapBrokerUrl against every seed URL", async () => {
    const [seed, other] = ["https://localhost:8443", "https://localhost:8444"];
    const mapBrokerUrl = (url: string) => url.replace("danube.internal", "localhost");
    for (const url of [seed, other]) {
      const advertised = url.replace("https://localhost", "http://danube.internal");
      expect((await find([seed, other], advertised, { secure: true, mapBrokerUrl })).target.url).toBe(url);
    }
  });

  test("rejects a plaintext address whose host or port differs from the TLS seed URL", async () => {
    for (const advertised of ["http://danube.example:8444", "http://other.example:8443"]) {
      await expect(find(["https://danube.example:8443"], advertised, { secure: true })).rejects.toMatchObject({
        kind: "garbled",
      });
    }
  });

  test("rejects a downgrade from a TLS seed broker to a plaintext seed broker", async () => {
    const seeds = ["https://a.example:1", "http://b.example:1"];
    await expect(find(seeds, "http://b.example:1")).rejects.toThrow("refusing to downgrade from TLS to plaintext");
  });
});

test("follows a redirect from TLS to plaintext only with allowInsecure", async () => {
  const seed = "https://a:1";
  const lookup = (allowInsecure: boolean) =>
    lookupAmong(
      { [seed]: respondWith(redirectTo(c)), [c]: respondWith(connectTo(c)) },
      // `secure` is false when some seeds do not use TLS.
      { seeds: [seed], secure: false, allowInsecure },
    );
  expect(await lookup(false).failure()).toMatchObject({ kind: "garbled" });
  expect((await lookup(true).find()).target.url).toBe(c);
});
