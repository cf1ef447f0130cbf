import { describe, expect, test } from "vitest";
import {
  isLoopback,
  isSameHost,
  isUnspecified,
  normalizeUrl,
  normalizeUserUrl,
} from "../../../src/cluster/names/broker-url.ts";

describe("normalizeUrl", () => {
  test.each([
    ["http://broker:6650", "http://broker:6650"],
    ["https://broker:6650", "https://broker:6650"],
    ["HTTP://Broker:6650/", "http://broker:6650"],
    ["  http://broker:6650\n", "http://broker:6650"],
    // With a scheme, the port defaults to that of the scheme.
    ["http://broker", "http://broker"],
    ["http://broker:80", "http://broker"],
    ["https://broker", "https://broker"],
    ["https://broker:443", "https://broker"],
    // Without a scheme, the port defaults to 6650.
    ["broker", "http://broker:6650"],
    ["broker:7000", "http://broker:7000"],
    ["broker:80", "http://broker"],
    ["broker_1:6650", "http://broker_1:6650"],
    ["0.0.0.0:6650", "http://0.0.0.0:6650"],
    ["127.0.0.1", "http://127.0.0.1:6650"],
    ["[::1]", "http://[::1]:6650"],
    ["[::1]:7000", "http://[::1]:7000"],
    ["http://[2001:DB8::1]:6650", "http://[2001:db8::1]:6650"],
    ["localhost:6650/", "http://localhost:6650"],
    ["broker/", "http://broker:6650"],
    // IPv6 without brackets, where it is unambiguous whether the last group is a port.
    ["::1", "http://[::1]:6650"],
    ["2001:db8::6650", "http://[2001:db8::6650]:6650"],
    ["1:2:3:4:5:6:7:8", "http://[1:2:3:4:5:6:7:8]:6650"],
    ["1:2:3:4:5:6:7:8:6650", "http://[1:2:3:4:5:6:7:8]:6650"],
    ["::1:16650", "http://[::1]:16650"],
    ["http://::1", "http://[::1]"],
    ["::ffff:127.0.0.1", "http://[::ffff:7f00:1]:6650"],
  ])("normalizes %j to %s", (address, url) => {
    expect(normalizeUrl(address, false)).toBe(url);
  });

  test("defaults to https when TLS is enabled", () => {
    expect(normalizeUrl("broker:7000", true)).toBe("https://broker:7000");
    expect(normalizeUrl("broker", true)).toBe("https://broker:6650");
    expect(normalizeUrl("broker:443", true)).toBe("https://broker");
    expect(normalizeUrl("http://broker:7000", true)).toBe("http://broker:7000");
  });

  test("keeps the port of a URL with a trailing slash", () => {
    expect(normalizeUrl("broker:80/", false)).toBe("http://broker");
    expect(normalizeUrl("broker:443/", true)).toBe("https://broker");
  });

  test("is idempotent", () => {
    for (const address of ["broker", "broker:80", "https://broker:443/", "[::1]"]) {
      const normalized = normalizeUrl(address, false);
      expect(normalizeUrl(normalized, false)).toBe(normalized);
      expect(normalizeUrl(normalized, true)).toBe(normalized);
    }
  });

  test.each([
    "",
    " ",
    "http://",
    "ftp://broker:6650",
    "unix:///run/broker",
    "http://broker:6650/path",
    "http://broker:6650?query",
    "http://broker:6650#part",
    "http://user@broker:6650",
    "http://user:password@broker:6650",
    "http://:password@broker:6650",
    "broker:port",
    "broker:70000",
    "two brokers:6650",
    "a:1,b:2",
    "broker:",
    "http://broker:",
    "broker:0",
    "broker:6650:6650",
    ":6650",
    "http:/broker",
    "http//broker",
    "http:\\\\broker",
    "'broker:6650'",
    "DANUBE_URL=broker",
    "$HOST:6650",
    "[::1",
    "fe80::1%eth0",
    "http://[fe80::1%25eth0]:6650",
  ])("rejects the invalid address %j", (address) => {
    expect(() => normalizeUrl(address, false)).toThrow(TypeError);
  });
});

test("suggests two corrections for an IPv6 address with an ambiguous port", () => {
  expect(() => normalizeUrl("::1:6650", false)).toThrow("[::1]:6650");
  expect(() => normalizeUrl("::1:6650", false)).toThrow("[::1:6650]");
});

describe("normalizeUserUrl", () => {
  test.each([
    ["6650", "0.0.25.250"],
    ["http://6650", "0.0.25.250"],
    ["127.1", "127.0.0.1"],
    ["127.1:6650", "127.0.0.1"],
    ["0x7f.1", "127.0.0.1"],
    ["2130706433", "127.0.0.1"],
    ["010.0.0.1", "8.0.0.1"],
    ["\uff11\uff12\uff17.0.0.1", "127.0.0.1"],
  ])("rejects %s, which the URL parser would read as %s", (address, ip) => {
    expect(() => normalizeUserUrl(address, false)).toThrow(ip);
  });

  test.each(["127.0.0.1:6650", "http://10.1.2.3", "1.2.3.4.example", "[::1]:1", "broker-6650"])(
    "accepts the address %s",
    (address) => {
      expect(normalizeUserUrl(address, true)).toBe(normalizeUrl(address, true));
    },
  );
});

describe("isSameHost", () => {
  test.each([
    ["http://danube.example:8443", "https://danube.example:8443"],
    ["https://danube.example:8443", "http://danube.example:8443"],
    ["http://danube.example:443", "https://danube.example"],
    ["https://danube.example:80", "http://danube.example"],
    ["http://danube.example.:8443", "https://danube.example:8443"],
    ["http://[::1]:8443", "https://[::1]:8443"],
    // A bare `danube.example`, advertised with http as a placeholder scheme.
    ["http://danube.example", "https://danube.example"],
  ])("treats %s and %s as the same host", (url, knownUrl) => expect(isSameHost(url, knownUrl)).toBe(true));

  test.each([
    ["http://danube.example:8443", "https://danube.example:8444"],
    ["http://danube.example:8443", "https://danube.example"],
    ["http://a.danube.example:8443", "https://danube.example:8443"],
    ["https://danube.example", "http://danube.example"],
  ])("treats %s and %s as different hosts", (url, knownUrl) => expect(isSameHost(url, knownUrl)).toBe(false));
});

describe("isLoopback", () => {
  test.each([
    "http://127.0.0.1:1",
    "http://127.8.9.10:1",
    "http://localhost:1",
    "http://[::1]:1",
    // The URL parser normalizes these to 127.0.0.1.
    "http://127.1:1",
    "http://2130706433:1",
    "http://0x7f.0.0.1:1",
  ])("treats %s as loopback", (url) => expect(isLoopback(url)).toBe(true));

  test.each([
    "http://10.0.0.1:1",
    "http://0.0.0.0:1",
    "http://[::]:1",
    "http://broker:1",
    "http://127.0.0.1.example:1",
    "http://localhost.example:1",
    "http://notlocalhost:1",
    "http://[::2]:1",
    "http://128.0.0.1:1",
    "http://3221226219:1",
    "http://[::ffff:10.0.0.1]:1",
    "http://[::ffff:127.0.0.1]:1",
    "http://127.0.0.1.nip.io:1",
    "http://127.0.0.1@evil.example:1",
    "http://localhost@evil.example:1",
    "http://localhost.:1",
    // Not all resolvers map subdomains of localhost to loopback.
    "http://a.localhost",
  ])("does not treat %s as loopback", (url) => expect(isLoopback(url)).toBe(false));
});

test("isUnspecified() returns true only for wildcard listen addresses", () => {
  expect(["http://0.0.0.0:6650", "http://[::]:6650", "https://0.0.0.0"].map(isUnspecified)).toEqual([true, true, true]);
  expect(["http://127.0.0.1:1", "http://[::1]:1", "http://0.0.0.1:1"].map(isUnspecified)).toEqual([
    false,
    false,
    false,
  ]);
});
