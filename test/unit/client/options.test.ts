import type { Interceptor } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { brokerMessageLimit, type ConnectOptions, resolveOptions } from "../../../src/client/options.ts";
import { connect } from "../../../src/entries/main.ts";
import { thrown } from "../../support/outcomes.ts";

const brokers = "http://127.0.0.1:6650";

/** The message of the TypeError that these options cause. */
function errorMessageFor(options: unknown): string {
  const error = thrown(() => connect(options as ConnectOptions));
  expect(error).toBeInstanceOf(TypeError);
  return (error as Error).message;
}

const invalidIntegers = ["0", 0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY, null, 2 ** 53, 5n, {}];
const flags = [0, 1, "true", null, {}];
const functions = ["f", null, {}, 1];

/** Invalid values for each option. The error message must contain `path`. */
const invalidCases: [path: string, values: unknown[], around?: (value: unknown) => Record<string, unknown>][] = [
  ["brokers", [[], {}, 1, null, new Set([brokers]), ["ftp://host"], "http://host/path", "http://"]],
  ["brokers[0]", [[""], [1], [null], "", ["a\ud800"]]],
  ["brokers[1]", [[brokers, 6650]]],
  ["allowInsecure", flags],
  ["gateway", flags],
  ["attemptTimeoutMs", invalidIntegers],
  ["createTimeoutMs", invalidIntegers],
  ["sendTimeoutMs", invalidIntegers],
  ["maxMessageBytes", invalidIntegers],
  ["mapBrokerUrl", functions],
  ["onEvent", functions],
  ["transport", ["", "http", "toString", null, {}, 1]],
  ["token", ["", 1, null, {}, "half a pair \udc00"]],
  ["interceptors", [{}, "x", null, () => {}]],
  ["backoff", [null, 1, "fast", []]],
  ["backoff.initialMs", [0, -1, "1", 1.5, null], (value) => ({ backoff: { initialMs: value } })],
  ["backoff.maxMs", [0, -1, "1", 1.5, null], (value) => ({ backoff: { maxMs: value } })],
  ["backoff.factor", [0, 0.9, 101, "2", null, Number.NaN], (value) => ({ backoff: { factor: value } })],
  ["backoff.jitter", [-0.1, 1.1, "0", null, Number.NaN], (value) => ({ backoff: { jitter: value } })],
  ["tls", [null, true, "pem", []]],
  ["tls.ca", ["", 1, {}, [], [1], [""]], (value) => ({ brokers: "https://host", tls: { ca: value } })],
  ["tls.cert", ["", 1, {}], (value) => ({ brokers: "https://host", tls: { cert: value, key: "k" } })],
  ["tls.key", ["", 1, {}], (value) => ({ brokers: "https://host", tls: { cert: "c", key: value } })],
  [
    "tls.passphrase",
    [1, null, {}],
    (value) => ({ brokers: "https://host", tls: { cert: "c", key: "k", passphrase: value } }),
  ],
  ["tls.passphrase", ["without a key"], (value) => ({ brokers: "https://host", tls: { passphrase: value } })],
  [
    "proxy",
    [
      "",
      1,
      null,
      {},
      "proxy:3128",
      "proxy",
      "socks5://proxy:1080",
      "https://proxy:3128",
      "http://proxy/path",
      "http://proxy?a",
      "http://",
    ],
  ],
  ["tls.serverName", ["", 1, null], (value) => ({ brokers: "https://host", tls: { serverName: value } })],
];

describe("invalid options throw a TypeError that names the option", () => {
  test.each(invalidCases)(
    "rejects invalid values for %s",
    (path, values, wrap = (value) => ({ [path.replace(/\[.*/, "")]: value })) => {
      for (const value of values) {
        expect(errorMessageFor({ brokers, ...wrap(value) })).toContain(`"${path}"`);
      }
    },
  );

  test("asks for a string instead of a URL object", () => {
    expect(() => resolveOptions(new URL("http://127.0.0.1:6650") as never)).toThrow(
      '"brokers" must be a string; pass url.href',
    );
  });

  test('requires the "brokers" option', () => {
    expect(errorMessageFor({})).toContain('"brokers"');
  });

  test("rejects unknown options", () => {
    expect(errorMessageFor({ brokers, tokn: "x" })).toContain('"tokn"');
    expect(errorMessageFor({ brokers, backoff: { initial: 1 } })).toContain('"initial"');
    expect(errorMessageFor({ brokers: "https://host", tls: { servername: "x" } })).toContain('"servername"');
  });

  test("rejects an argument that is neither a URL nor an options object", () => {
    for (const value of [null, undefined, 1, []]) {
      errorMessageFor(value);
    }
  });

  test("rejects interceptors that are not functions", () => {
    for (const value of [["x"], [null], [{}]]) {
      expect(errorMessageFor({ brokers, interceptors: value })).toContain('"interceptors');
    }
  });

  // Only `ca` accepts an array.
  test("rejects an array for tls.cert or tls.key", () => {
    expect(errorMessageFor({ brokers: "https://host", tls: { cert: ["c"], key: "k" } })).toContain('"tls.cert"');
    expect(errorMessageFor({ brokers: "https://host", tls: { cert: "c", key: ["k"] } })).toContain('"tls.key"');
    expect(errorMessageFor({ brokers: "https://host", tls: { cert: [], key: "k" } })).toContain('"tls.cert"');
  });

  test("rejects null as PEM data", () => {
    for (const name of ["ca", "cert", "key"]) {
      const pair = { cert: "c", key: "k" };
      expect(errorMessageFor({ brokers: "https://host", tls: { ...pair, [name]: null } })).toContain(`"tls.${name}"`);
    }
  });

  test("requires tls.cert and tls.key to be set together", () => {
    for (const tls of [{ cert: "c" }, { key: "k" }]) {
      const message = errorMessageFor({ brokers: "https://host", tls });
      expect(message).toContain('"tls.cert"');
      expect(message).toContain('"tls.key"');
    }
  });
});

describe("brokers", () => {
  const seeds = (input: ConnectOptions["brokers"], options: Partial<ConnectOptions> = {}) =>
    resolveOptions({ brokers: input, ...options }).seeds;

  test('accepts broker URLs as a string argument or in the "brokers" option', () => {
    expect(resolveOptions(brokers).seeds).toEqual([brokers]);
    expect(seeds(brokers)).toEqual([brokers]);
    expect(seeds([brokers, "http://127.0.0.1:6651"])).toEqual([brokers, "http://127.0.0.1:6651"]);
  });

  test("defaults the scheme to http, or to https when tls is set", () => {
    expect(seeds("broker:6650")).toEqual(["http://broker:6650"]);
    expect(seeds("broker:6650", { tls: {} })).toEqual(["https://broker:6650"]);
    expect(seeds("broker")).toEqual(["http://broker:6650"]);
  });

  test("treats equivalent broker URLs as one broker", () => {
    expect(seeds(["b:6650", "http://b:6650", "http://B:6650/", " b:6650 ", "http://c:1", "c:1"])).toEqual([
      "http://b:6650",
      "http://c:1",
    ]);
  });

  test("marks the client as secure only if all broker URLs use https", () => {
    expect(resolveOptions("https://b").secure).toBe(true);
    expect(resolveOptions({ brokers: ["https://b", "http://c"] }).secure).toBe(false);
    expect(resolveOptions("b").secure).toBe(false);
  });

  test.each([
    "http://user:s3cret@broker:6650",
    "http://user:s3@cret@broker:6650",
    "http://user:s3cret@broker:port",
    "https://s3cret@",
    "danube://s3cret@broker",
    "http://broker?token=s3cret",
    "http://bro ker?token=s3cret",
    "broker#s3cret",
  ])("rejects the URL %s without exposing its credentials", (url) => {
    expect(errorMessageFor({ brokers: url })).not.toMatch(/s3|cret@/);
  });

  test('rejects the "tls" option if a broker URL uses http', () => {
    const message = errorMessageFor({ brokers: ["https://a:1", "http://b:1"], tls: {} });
    expect(message).toContain('"tls"');
    expect(message).toContain("http://b:1");
    expect(message).toContain('"brokers"');
  });
});

describe("token", () => {
  const sources = ["secret", () => "secret", async () => ({ token: "secret", expiresAtMs: 0 })];

  test.each(sources)("rejects a token that would be sent to a remote host in plaintext (%s)", (token) => {
    for (const url of ["http://broker.example:6650", "broker.example", "http://10.0.0.1:6650", "http://0.0.0.0:6650"]) {
      const message = errorMessageFor({ brokers: url, token });
      expect(message).toContain('"token"');
      expect(message).toContain('"allowInsecure"');
      expect(message).not.toContain("secret");
    }
    errorMessageFor({ brokers: ["https://a", "http://127.0.0.1:1", "http://b:1"], token });
  });

  test("accepts a token if the host is a loopback address, TLS is enabled or allowInsecure is set", () => {
    for (const url of ["http://127.0.0.1:6650", "http://localhost:6650", "http://[::1]:6650", "https://b.example"]) {
      expect(resolveOptions({ brokers: url, token: "secret" }).token).toBe("secret");
    }
    expect(resolveOptions({ brokers: "http://b.example", token: "secret", allowInsecure: true }).token).toBe("secret");
    expect(resolveOptions({ brokers: "b.example", token: "secret", tls: {} }).seeds).toEqual([
      "https://b.example:6650",
    ]);
  });
});

describe("resolved options", () => {
  test("uses the documented defaults", () => {
    expect(resolveOptions(brokers)).toMatchObject({
      allowInsecure: false,
      gateway: false,
      transport: "auto",
      attemptTimeoutMs: 10_000,
      createTimeoutMs: 60_000,
      sendTimeoutMs: 60_000,
      maxMessageBytes: 4_194_304,
      interceptors: [],
      tls: undefined,
      token: undefined,
      mapBrokerUrl: undefined,
      onEvent: undefined,
    });
    expect(brokerMessageLimit).toBe(4_194_304);
  });

  test("treats undefined options as omitted", () => {
    const names = [
      "tls",
      "token",
      "allowInsecure",
      "transport",
      "gateway",
      "mapBrokerUrl",
      "attemptTimeoutMs",
      "backoff",
    ];
    const options = Object.fromEntries([...names, "onEvent", "interceptors"].map((name) => [name, undefined]));
    const { backoff: _, ...resolved } = resolveOptions({ brokers, ...options });
    const { backoff: __, ...defaults } = resolveOptions(brokers);
    expect(resolved).toEqual(defaults);
  });

  test("does not modify the caller's options object", () => {
    const interceptors: Interceptor[] = [(next) => next];
    const tls = { ca: "pem" };
    const list = ["https://b:1", "https://b:1"];
    const options = { brokers: list, tls, interceptors, token: "t", backoff: { initialMs: 7 } };
    const before = structuredClone({ ...options, interceptors: [] });
    const resolved = resolveOptions(options);
    expect({ ...options, interceptors: [] }).toEqual(before);
    list.push("https://c:1");
    tls.ca = "other";
    interceptors.length = 0;
    expect(resolved.seeds).toEqual(["https://b:1"]);
    expect(resolved.tls).toEqual({ ca: "other" });
    expect(resolved.interceptors).toHaveLength(1);
  });

  test("accepts a frozen options object", () => {
    expect(() => resolveOptions(Object.freeze({ brokers: Object.freeze([brokers]) as string[] }))).not.toThrow();
  });

  test("accepts PEM data as a string or bytes, and multiple CA certificates", () => {
    const tls = { ca: ["one", new Uint8Array([1])], cert: new Uint8Array([1]), key: "k", serverName: "b" };
    expect(resolveOptions({ brokers: "https://b", tls }).tls).toEqual(tls);
  });
});

describe("backoff", () => {
  const waits = (backoff: ConnectOptions["backoff"]) => resolveOptions({ brokers, backoff }).backoff;

  test("applies the backoff settings", () => {
    const backoff = waits({ initialMs: 10, factor: 3, maxMs: 50, jitter: 0 });
    expect([1, 2, 3].map(backoff)).toEqual([10, 30, 50]);
  });

  test("calls a backoff function with the number of failures", () => {
    expect([1, 2, 3].map(waits((attempt) => attempt * 100))).toEqual([100, 200, 300]);
    expect(waits(() => 0)(1)).toBe(0);
  });
});
