import { expect, test } from "vitest";
import { inArguments, inFlags } from "../../../src/cli/wording.ts";
import { connect } from "../../../src/entries/main.ts";
import { thrown } from "../support/outcomes.ts";

/** What the library says of wrong options, and what is said here. */
const complaint = (options: Parameters<typeof connect>[0]) =>
  inArguments((thrown(() => connect(options)) as Error).message);

test("arguments of the library are those of the command line", () => {
  const remote = "http://danube.invalid:6650";
  expect(complaint({ brokers: remote, token: "t" })).toBe(
    `the token would be sent to ${remote} without TLS: write https://, or add --allow-insecure`,
  );
  expect(complaint({ brokers: remote, apiKey: "t" })).toMatch(/^--api-key would be sent .* add --allow-insecure$/);
  expect(complaint({ brokers: remote, tls: {} })).toBe(
    `TLS files are given, and ${remote} is without TLS: write https://`,
  );
  expect(complaint({ brokers: "https://x", tls: { cert: "x" } })).toMatch(/--tls-cert/);
  expect(complaint({ brokers: "https://x", sendTimeoutMs: 0 })).toMatch(/^--timeout-ms must be/);
});

test("a topic that lacks its namespace, or the slash before it", () => {
  const wrong = (topic: string) =>
    `"topic" must be /namespace/topic, of letters, digits, "_", "-" and ".", not "${topic}"`;
  expect(inArguments(wrong("orders"))).toBe("TOPIC must be /namespace/topic; is /default/orders meant?");
  expect(inArguments(wrong("/orders"))).toContain("is /default/orders meant?");
  expect(inArguments(wrong("shop/orders"))).toContain("is /shop/orders meant?");
  expect(inArguments(wrong("iot/sensors/temp.c"))).toContain("is /iot/sensors/temp.c meant?");
  for (const topic of ["/a//c", "a/b/", "../a", "a b"]) {
    expect(inArguments(wrong(topic))).toBe(wrong(topic).replace('"topic"', "TOPIC"));
  }
});

test("a topic that is not there can be made by another command", () => {
  expect(inFlags("/default/a does not exist")).toBe("/default/a does not exist; danube topics create makes it");
  const elsewhere = '/default/a does not exist; subscribe() creates it with "create"';
  expect(inFlags(elsewhere)).toBe("/default/a does not exist; --create makes it");
});

test("warnings and errors name options that there are", () => {
  expect(inFlags('/default/t does not exist: subscribe() waits for it, 60000 ms at most; "create" makes it')).toBe(
    "/default/t does not exist: waiting for it, for up to 60 s; --create makes it",
  );
  expect(inFlags('/default/t is not reliable, though "create" asks for that')).toMatch(/though --create asks/);
  expect(inFlags('use type "exclusive" with partitions: { share, of }')).toBe("use --type exclusive with --partition");
  expect(inFlags("use https:// or set allowInsecure")).toBe("use https:// or add --allow-insecure");
  expect(inFlags('cannot grow unless "dispatch" is given')).toMatch(/--reliable or --non-reliable/);
  expect(inFlags('protocol: "0.4", which connect() was told; left out, it is found out')).toBe(
    "--protocol 0.4; left out, it is found out",
  );
  expect(inFlags('TLS with https://x failed: self-signed; is its authority in "tls.ca"?')).toContain("in --tls-ca?");
});

test("time that is over is told without the library's functions", () => {
  expect(inFlags("createProducer for /default/t: not done within 5000 ms: nothing has answered yet")).toBe(
    "no way to send to /default/t within 5000 ms: nothing has answered yet",
  );
  expect(inFlags("subscribe to /default/t: not done within 5000 ms: x")).toBe(
    "not subscribed to /default/t within 5000 ms: x",
  );
});

test("a broker that lacks a package has to be started again", () => {
  const told =
    "the embedded broker needs the package avsc for this: npm install avsc; brokers before 0.6 have no schema registry";
  expect(inFlags(told)).toMatch(/: npm install (-g )?avsc, and start the broker again$/);
});

test("what others have written stays as it is", () => {
  for (const text of ['"name" must be a string, at /name', 'no field "partitions" in "R"']) {
    expect(inFlags(text)).toBe(text);
  }
});
