import { describe, expect, test } from "vitest";
import { resolveAdminOptions } from "../../../src/admin/options.ts";
import { type AdminOptions, connectAdmin } from "../../../src/entries/admin.ts";
import { thrown } from "../../support/outcomes.ts";

const url = "http://127.0.0.1:50051";

function errorMessageFor(options: unknown): string {
  const error = thrown(() => connectAdmin(options as AdminOptions));
  expect(error).toBeInstanceOf(TypeError);
  return (error as Error).message;
}

describe("connectAdmin() options", () => {
  const urls = (options: AdminOptions | string) => resolveAdminOptions(options).urls;

  test("adds the client port to a bare host name", () => {
    expect(urls("broker")).toEqual(["http://broker:6650"]);
    expect(urls("[::1]")).toEqual(["http://[::1]:6650"]);
    expect(urls("broker:1234")).toEqual(["http://broker:1234"]);
    expect(urls({ url: "10.0.0.1", tls: {} })).toEqual(["https://10.0.0.1:6650"]);
    expect(urls("https://broker")).toEqual(["https://broker"]);
    expect(urls("a:1, b:2")).toEqual(["http://a:1", "http://b:2"]);
  });

  test.each<[string, unknown]>([
    ["url", {}],
    ["url", { url: "" }],
    ["url", { url: "," }],
    ["url", { url: 50_051 }],
    ["url", { url: "ftp://host" }],
    ["url", { url: "http://host/path" }],
    ["brokers", { url, brokers: [url] }],
    ["timeoutMs", { url, timeoutMs: 0 }],
    ["allowInsecure", { url, allowInsecure: 1 }],
    ["mapBrokerUrl", { url, mapBrokerUrl: "x" }],
    ["token", { url, token: "a b" }],
    ["token", { url: "http://elsewhere:50051", token: "secret" }],
    ["token", { url: "https://here,http://elsewhere", token: "secret" }],
    ["tls", { url, tls: {} }],
    ["tls", { url: "https://host", tls: { certificate: "x" } }],
    ["tls.ca", { url: "https://host", tls: { ca: "" } }],
    ["proxy", { url, proxy: "socks5://proxy" }],
    ["options", undefined],
    ["options", null],
  ])("throws a TypeError for invalid %s: %o", (name, options) => {
    expect(errorMessageFor(options)).toContain(name);
  });

  test("omits the URL's password from error messages", () => {
    expect(errorMessageFor({ url: "http://user:secret@host:50051" })).not.toContain("secret");
  });
});

describe("argument validation before any request", () => {
  // Nothing listens on this port.
  const { topics, subscriptions, namespaces, brokers, roles, bindings, tokens } = connectAdmin("http://127.0.0.1:1");
  const invalidCases: [string, () => Promise<unknown>][] = [
    ["topic", () => topics.create("new orders", { dispatch: "reliable" })],
    ["too long", () => topics.create("x".repeat(250), { dispatch: "reliable", partitions: 2 })],
    ["topic", () => topics.create("/default/a-part-0", { dispatch: "reliable" })],
    ["dispatch", () => topics.create("/default/orders", {} as never)],
    ["partitions", () => topics.create("/default/orders", { dispatch: "reliable", partitions: 0 })],
    ["schema", () => topics.create("/default/orders", { dispatch: "reliable", schema: "x" } as never)],
    ["topic", () => topics.delete("new orders")],
    ["topic", () => topics.describe(1 as never)],
    ["topic", () => topics.unload("/a/")],
    ["namespace", () => topics.list({ namespace: "" })],
    ["namespace", () => topics.list({ namespace: "/default" })],
    ["broker", () => topics.list({ broker: 1 } as never)],
    ["list()", () => topics.list(undefined as never)],
    ["topic", () => subscriptions.list("new orders")],
    ["subscription", () => subscriptions.unsubscribe("/default/orders", "")],
    ["subscription", () => subscriptions.failurePolicy("/default/orders", undefined as never)],
    ["size", () => subscriptions.setWindow("/default/orders", "s", 10_001)],
    ["subscription", () => subscriptions.window("/default/orders", "")],
    ["ackTimeout", () => subscriptions.setFailurePolicy("/default/orders", "s", { ackTimeout: 1 } as never)],
    ["ackTimeoutMs", () => subscriptions.setFailurePolicy("/default/orders", "s", { ackTimeoutMs: -1 })],
    [
      "maxRedeliveryCount",
      () => subscriptions.setFailurePolicy("/default/orders", "s", { maxRedeliveryCount: 2 ** 32 }),
    ],
    ["poisonPolicy", () => subscriptions.setFailurePolicy("/default/orders", "s", { poisonPolicy: "x" as never })],
    ["deadLetterTopic", () => subscriptions.setFailurePolicy("/default/orders", "s", { poisonPolicy: "dead-letter" })],
    [
      "deadLetterTopic",
      () => subscriptions.setFailurePolicy("/default/orders", "s", { deadLetterTopic: "/default/d" }),
    ],
    ["namespace", () => namespaces.create("a/b")],
    ["namespace", () => namespaces.delete("")],
    ["broker", () => brokers.activate("")],
    ["dryRun", () => brokers.unload("1", { dryRun: "yes" as never })],
    ["permissions[0]", () => roles.put({ name: "r", permissions: ["produce" as never] })],
    ["permissions", () => roles.put({ name: "r", permissions: [] })],
    ["name", () => roles.delete("")],
    ["roles", () => bindings.put({ id: "1", principal: "p", roles: "r" as never })],
    ["principalType", () => bindings.put({ id: "1", principal: "p", roles: ["r"], principalType: "x" as never })],
    [
      "mutually exclusive",
      () => bindings.put({ id: "1", principal: "p", roles: ["r"], namespace: "a", resource: "b" }),
    ],
    ["id", () => bindings.delete({} as never)],
    ["secretKey", () => tokens.create({ subject: "s" } as never)],
    ["expiresInMs", () => tokens.create({ subject: "s", secretKey: "k", expiresInMs: 0 })],
  ];
  test.each(invalidCases)("rejects an invalid argument with a TypeError that mentions %s", async (name, call) => {
    await expect(call()).rejects.toThrow(TypeError);
    await expect(call()).rejects.toThrow(name);
  });
});
