import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import {
  createCredentials,
  type ExpiringToken,
  type TokenSource,
  toTokenProvider,
} from "../../../src/cluster/auth/credentials.ts";
import { DanubeError } from "../../../src/errors.ts";
import { rejection } from "../../support/outcomes.ts";

const url = "https://broker:6650";
const start = 1_700_000_000_000;

beforeEach(() => void vi.useFakeTimers({ now: start }));
afterEach(() => void vi.useRealTimers());

function setUp(source: TokenSource | undefined, allowInsecure = false) {
  const { authorization, handleRejection, redact } = createCredentials(
    source === undefined ? undefined : toTokenProvider(source),
    {
      allowInsecure,
    },
  );
  // `authorization` returns a cached header directly, and otherwise a function that fetches it.
  const get = async (target: string) => {
    const result = authorization(target);
    return typeof result === "function" ? result(new AbortController().signal) : result;
  };
  return { authorization: get, refused: handleRejection, hide: redact };
}

/** A token function that returns t1, t2, …, each valid for `validMs`. */
function counter(validMs?: number) {
  let tokenCalls = 0;
  const source = () => {
    const token = `t${++tokenCalls}`;
    return validMs === undefined ? token : { token, expiresAtMs: Date.now() + validMs };
  };
  return { source, callCount: () => tokenCalls };
}

describe("authorization header", () => {
  test("omits the header if no token is configured", async () => {
    expect(await setUp(undefined).authorization("http://elsewhere:1")).toBeUndefined();
  });

  test("uses a static token indefinitely", async () => {
    const { authorization } = setUp("abc");
    expect(await authorization(url)).toBe("Bearer abc");
    vi.setSystemTime(start + 10 ** 12);
    expect(await authorization(url)).toBe("Bearer abc");
  });

  test.each<[string, TokenSource]>([
    ["returns a string", () => "abc"],
    ["resolves to a string", async () => "abc"],
    ["returns a token with an expiry", () => ({ token: "abc", expiresAtMs: start + 60_000 })],
    ["resolves to a token with an expiry", async () => ({ token: "abc", expiresAtMs: start + 60_000 })],
  ])("uses a token function that %s", async (_, source) => {
    expect(await setUp(source).authorization(url)).toBe("Bearer abc");
  });
});

describe("token functions", () => {
  test("caches a token indefinitely if the token has no expiry time", async () => {
    const { source, callCount } = counter();
    const { authorization } = setUp(source);
    await authorization(url);
    vi.setSystemTime(start + 10 ** 12);
    expect(await authorization("https://other:1")).toBe("Bearer t1");
    expect(callCount()).toBe(1);
  });

  test("calls the token function once for concurrent calls", async () => {
    const { promise, resolve } = Promise.withResolvers<string>();
    const source = vi.fn(() => promise);
    const { authorization } = setUp(source);
    const waiting = Array.from({ length: 20 }, () => authorization(url));
    resolve("abc");
    expect(new Set(await Promise.all(waiting))).toEqual(new Set(["Bearer abc"]));
    expect(source).toHaveBeenCalledTimes(1);
  });

  test("refreshes the token shortly before its expiry time", async () => {
    const { source, callCount } = counter(60_000);
    const { authorization } = setUp(source);
    expect(await authorization(url)).toBe("Bearer t1");
    vi.setSystemTime(start + 54_999);
    expect(await authorization(url)).toBe("Bearer t1");
    vi.setSystemTime(start + 55_000);
    expect(await authorization(url)).toBe("Bearer t2");
    expect(callCount()).toBe(2);
  });

  test("uses an expired token for one call and does not cache it", async () => {
    const { source } = counter(-1);
    const { authorization } = setUp(source);
    expect(await authorization(url)).toBe("Bearer t1");
    expect(await authorization(url)).toBe("Bearer t2");
  });

  test("calls the token function again after a failed token request", async () => {
    let tokenCalls = 0;
    const { authorization } = setUp(() => (++tokenCalls === 1 ? Promise.reject(new Error("no token today")) : "abc"));
    await rejection(authorization(url));
    expect(await authorization(url)).toBe("Bearer abc");
  });

  // Not PROTOCOL, which would blame a broker that has not been contacted yet.
  test("rejects with UNAUTHENTICATED if the token function fails", async () => {
    const cause = new Error("no token today");
    const error = await rejection(setUp(() => Promise.reject(cause)).authorization(url));
    expect(error).toBeInstanceOf(DanubeError);
    expect(error).toMatchObject({ code: "UNAUTHENTICATED", cause });
  });
});

test("returns a cached token synchronously", async () => {
  const { authorization } = createCredentials(
    toTokenProvider(() => "abc"),
    { allowInsecure: false },
  );
  const getToken = authorization(url) as (signal: AbortSignal) => Promise<string>;
  expect(await getToken(new AbortController().signal)).toBe("Bearer abc");
  expect(authorization(url)).toBe("Bearer abc");
});

describe("handleRejection()", () => {
  test("requests a retry with a refreshed token", async () => {
    const { source, callCount } = counter();
    const { authorization, refused } = setUp(source);
    expect(refused((await authorization(url)) as string, 1)).toBe(true);
    expect(await authorization(url)).toBe("Bearer t2");
    expect(callCount()).toBe(2);
  });

  test("keeps the current token when the broker rejects an older token", async () => {
    const { source, callCount } = counter();
    const { authorization, refused } = setUp(source);
    const old = (await authorization(url)) as string;
    refused(old, 1);
    await authorization(url);
    // Ten calls were sent with the old token, and each is rejected.
    for (let i = 0; i < 9; i++) {
      expect(refused(old, 1)).toBe(true);
    }
    expect(await authorization(url)).toBe("Bearer t2");
    expect(callCount()).toBe(2);
  });

  test("requests no retry with the same static token", async () => {
    const { authorization, refused } = setUp("abc");
    expect(refused((await authorization(url)) as string, 1)).toBe(false);
  });

  test("stops retrying after one token refresh", async () => {
    const { source, callCount } = counter();
    const { authorization, refused } = setUp(source);
    expect(refused((await authorization(url)) as string, 1)).toBe(true);
    expect(refused((await authorization(url)) as string, 2)).toBe(false);
    expect(await authorization(url)).toBe("Bearer t2");
    expect(callCount()).toBe(2);
  });
});

describe("plaintext connections", () => {
  test("rejects a remote plaintext URL without calling the token function", async () => {
    const source = vi.fn(() => "secret-token");
    const error = await rejection(setUp(source).authorization("http://broker.example:6650"));
    expect(error).toMatchObject({ code: "UNAUTHENTICATED", outcome: "not-sent", retryable: false });
    expect((error as Error).message).toContain("http://broker.example:6650");
    expect((error as Error).message).not.toContain("secret-token");
    expect(source).not.toHaveBeenCalled();
  });

  test("does not send a cached token to a remote host without TLS", async () => {
    const { authorization } = setUp("abc");
    await authorization(url);
    expect(await rejection(authorization("http://10.1.2.3:6650"))).toMatchObject({ code: "UNAUTHENTICATED" });
  });

  test("sends the token without TLS if the host is loopback or allowInsecure is set", async () => {
    expect(await setUp("abc").authorization("http://127.0.0.1:6650")).toBe("Bearer abc");
    expect(await setUp("abc", true).authorization("http://broker.example:6650")).toBe("Bearer abc");
  });
});

describe("token validation", () => {
  const bad = [
    "s3cret\r\nx-admin: 1",
    "s3cret\nb",
    "s3cret b",
    " s3cret",
    "s3cret ",
    "s3crét",
    "s3cret\0b",
    "s3cret\tb",
    "",
    "s3cret😀",
    `s3cret${"x".repeat(16_384)}`,
  ];

  test.each(bad)("rejects the token %j and omits the token from the error", async (token) => {
    const sources: TokenSource[] = [token, () => token, async () => ({ token, expiresAtMs: start + 60_000 })];
    for (const source of sources) {
      const error = await rejection(setUp(source).authorization(url));
      expect(error).toMatchObject({ code: "UNAUTHENTICATED" });
      for (const text of [String(error), JSON.stringify(error), String((error as Error).stack)]) {
        expect(text).not.toContain("s3cr");
        expect(text).not.toContain("x-admin");
      }
    }
  });

  test("strips a trailing newline from the token", async () => {
    for (const source of ["s3cret-token\n", () => "s3cret-token\r\n"]) {
      const { authorization, hide } = setUp(source);
      expect(await authorization(url)).toBe("Bearer s3cret-token");
      expect(hide("not s3cret-token")).toBe("not [secret]");
    }
  });

  test("rejects a non-string token or an invalid expiry", async () => {
    // Without a valid expiry, the token would be fetched for every call.
    const expiryOnly = [
      { token: "abc" },
      { token: "abc", expiresAtMs: "tomorrow" },
      { token: "abc", expiresAtMs: Number.NaN },
    ];
    for (const input of [1, { token: 1, expiresAtMs: 1 }, {}, ...expiryOnly]) {
      const source = () => input as unknown as ExpiringToken;
      expect(await rejection(setUp(source).authorization(url))).toMatchObject({ code: "UNAUTHENTICATED" });
    }
  });

  test("does not cache an invalid token", async () => {
    let tokenCalls = 0;
    const { authorization } = setUp(() => (++tokenCalls === 1 ? "a\r\nb" : "good"));
    await rejection(authorization(url));
    expect(await authorization(url)).toBe("Bearer good");
  });
});

test("a Worker's request stays alive until a slow renewal has ended", async () => {
  const renewal = Promise.withResolvers<string>();
  const tokenState = { cached: { token: "old", expiresAtMs: start + 4_000 }, recent: [] };
  const onEnd = vi.fn();
  const waitUntil = (work: Promise<unknown>) => void work.then(onEnd);
  const result = createCredentials(() => renewal.promise, {
    allowInsecure: false,
    tokenState,
    waitUntil,
  }).authorization(url);
  const header = typeof result === "function" && result(new AbortController().signal);
  await vi.advanceTimersByTimeAsync(600);
  expect(await header).toBe("Bearer old");
  expect(onEnd).not.toHaveBeenCalled();
  renewal.resolve("new");
  await vi.advanceTimersByTimeAsync(0);
  expect(onEnd).toHaveBeenCalledOnce();
});
