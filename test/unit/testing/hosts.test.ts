import { describe, expect, test } from "vitest";
import { resolveBrokerOptions } from "../../../src/testing/state/options.ts";
import { thrown } from "../../support/outcomes.ts";

describe("the embedded broker's host", () => {
  test.each([
    [{}, "127.0.0.1", "127.0.0.1", "127.0.0.1"],
    [{ host: "localhost" }, "localhost", "localhost", "localhost"],
    [{ host: "::1" }, "::1", "[::1]", "[::1]"],
    [{ host: "[::1]" }, "::1", "[::1]", "[::1]"],
    // Wildcard addresses are for listening, not for connecting.
    [{ host: "0.0.0.0" }, "0.0.0.0", "127.0.0.1", "127.0.0.1"],
    [{ host: "::" }, "::", "[::1]", "[::1]"],
    [{ host: "::", advertisedHost: "broker.example" }, "::", "[::1]", "broker.example"],
    [{ advertisedHost: "::1" }, "127.0.0.1", "127.0.0.1", "[::1]"],
    [{ advertisedHost: "[2001:db8::1]" }, "127.0.0.1", "127.0.0.1", "[2001:db8::1]"],
    // Real brokers also advertise a wildcard address if configured to.
    [{ advertisedHost: "0.0.0.0" }, "127.0.0.1", "127.0.0.1", "0.0.0.0"],
  ])(
    "resolves the listen host, URL host and advertised host for the options %j",
    (options, host, urlHost, advertisedHost) => {
      expect(resolveBrokerOptions(options)).toMatchObject({ host, urlHost, advertisedHost });
    },
  );

  test.each(["", "localhost:6650", "http://localhost", "a/b", "two words", "6650", "user@host", "::1%lo", 6650])(
    "rejects the invalid host %j",
    (host) => {
      for (const name of ["host", "advertisedHost"]) {
        const error = thrown(() => resolveBrokerOptions({ [name]: host }));
        expect(error).toBeInstanceOf(TypeError);
        expect((error as Error).message).toContain(`"${name}"`);
      }
    },
  );
});

test("defaults the connectUrl scheme to http, like real brokers", () => {
  expect(resolveBrokerOptions({ connectUrl: "danube.example:443" }).connectUrl).toBe("http://danube.example:443");
  expect(resolveBrokerOptions({ connectUrl: "https://danube.example" }).connectUrl).toBe("https://danube.example");
  expect(resolveBrokerOptions({}).connectUrl).toBeUndefined();
});

test("refuses two proxies", () => {
  const options = { proxy: true, connectUrl: "http://danube.example:6650" };
  expect(() => resolveBrokerOptions(options)).toThrow(/cannot be combined with "connectUrl"/);
});
