import { describe, expect, test } from "vitest";
import { resolveSeeds, splitAddresses } from "../../../src/cluster/routing/brokers-option.ts";
import { thrown } from "../../support/outcomes.ts";

const [a, b] = ["http://a:1", "http://b:6650"];

describe("broker lists", () => {
  test.each<[what: string, given: unknown]>([
    ["a comma-separated list", "a:1,b"],
    ["whitespace around entries", " a:1 , b "],
    ["a trailing comma", "a:1,b,"],
    ["a trailing newline", "a:1,b\n"],
    ["one entry per line", "a:1\r\nb\r\n"],
    ["duplicate entries", "a:1,b,http://A:1/,b:6650"],
    ["an array", ["a:1", "b"]],
    ["an array with an empty last entry", ["a:1", "b", ""]],
    ["an array of comma-separated lists", ["a:1,b", " b,a:1\n"]],
  ])("accepts %s", (_name, input) => {
    expect(resolveSeeds(input, false)).toEqual([a, b]);
  });

  test("rejects a broker list that contains only commas and whitespace", () => {
    for (const input of ["", " ", ",", " ,\n", [""], ["", ","]]) {
      expect((thrown(() => resolveSeeds(input, false)) as Error).message).toBe('"brokers[0]" must not be empty');
      expect(splitAddresses(String(input))).toEqual([]);
    }
  });
});

describe("invalid broker addresses", () => {
  test.each<[given: unknown, meant: string]>([
    ["6650", "http://localhost:6650"],
    [6650, "http://localhost:6650"],
    [[6651], "http://localhost:6651"],
    [":6650", "http://localhost:6650"],
    ["http://6650", "http://localhost:6650"],
    ["host:", "http://host:6650"],
    ["host:99999", "http://host:6650"],
    ["localhost:6650:6650", "http://localhost:6650"],
    ["http//host", "http://host:6650"],
    ["http:/host", "http://host:6650"],
    ["http:host:7000", "http://host:7000"],
    ["https:/host:7000", "https://host:7000"],
    ["tcp://host:7000", "http://host:7000"],
    ["grpcs://host:7000", "https://host:7000"],
    ["https://host/danube", "https://host"],
    ["127.1", "http://127.0.0.1:6650"],
    ["0x7f.1", "http://127.0.0.1:6650"],
    ["2130706433:7000", "http://127.0.0.1:7000"],
  ])("rejects %j and suggests %s", (input, suggestion) => {
    const error = thrown(() => resolveSeeds(input, false));
    expect(error).toBeInstanceOf(TypeError);
    expect((error as Error).message).toMatch(/^"brokers(\[0\])?" /);
    expect((error as Error).message).toContain(`did you mean ${suggestion}?`);
  });

  test.each(["my host", "'host:6650'", "fe80::1%eth0", "::1:6650", "[::1", "999.1.1.1", "x".repeat(2_000), {}])(
    "rejects %j without a suggestion",
    (input) => {
      const error = thrown(() => resolveSeeds(input, false));
      expect(error).toBeInstanceOf(TypeError);
      expect((error as Error).message).toMatch(/^"brokers" (?!.*did you mean)/);
    },
  );

  test("suggests https when TLS is enabled", () => {
    expect((thrown(() => resolveSeeds("host:", true)) as Error).message).toContain("did you mean https://host:6650?");
  });
});
