import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { namespaces, subscriptions, topics } from "../../../src/cli/admin.ts";
import type { Command } from "../../../src/cli/command.ts";
import { UsageError } from "../../../src/cli/usage.ts";
import { connect, type Danube } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { run } from "../../support/command.ts";
import { rejection } from "../../support/outcomes.ts";
import { refusingPort } from "../../support/refusing-port.ts";

let broker: EmbeddedBroker;
let danube: Danube;
let created = 0;

beforeAll(async () => {
  broker = await startBroker();
  danube = connect(broker.urls[0] as string);
});
afterAll(async () => {
  await danube.close();
  await broker.close();
});
beforeEach(() => void vi.stubEnv("DANUBE_ADMIN_URL", broker.adminUrl));
afterEach(() => void vi.unstubAllEnvs());

const newTopic = () => `/default/admin-${++created}-end`;
const groups = { topics, subscriptions, namespaces };
type Group = keyof typeof groups;
const commandOf = (group: Group, name: string) => groups[group].commands[name] as Command;

/** Runs a command in this process, expects exit code 0, and returns its output. */
async function outputOf(group: Group, name: string, ...args: string[]): Promise<string> {
  const log = vi.spyOn(console, "log").mockImplementation(() => {});
  try {
    expect(await commandOf(group, name).run(args)).toBe(0);
    return log.mock.calls.join("\n");
  } finally {
    log.mockRestore();
  }
}
const json = async (...args: Parameters<typeof outputOf>) => JSON.parse(await outputOf(...args, "--json")) as unknown;
const failure = (group: Group, name: string, ...args: string[]) => rejection(commandOf(group, name).run(args));

/** Creates a topic with a subscription that has no consumers. */
async function subscribedTopic(subscription: string): Promise<string> {
  const topic = newTopic();
  await (await danube.subscribe({ topic, subscription, create: { dispatch: "reliable" } })).close();
  return topic;
}

describe("topics", () => {
  test.each([
    ["billing", [], undefined],
    ["shop/billing", ["--grow"], "subscription shop/…"],
  ])("topics create reports growth (subscription %s)", async (subscription, flags, missing) => {
    const topic = newTopic();
    await danube.createProducer({ topic, partitions: 2, subscriptions: [{ name: subscription }] });
    const stderr = vi.spyOn(console, "error").mockImplementation(() => {});
    onTestFinished(() => stderr.mockRestore());
    const args = [topic, "--reliable", ...flags, "--partitions"];
    expect(await outputOf("topics", "create", ...args, "3")).toBe(`${topic}: grew from 2 to 3 partitions`);
    expect(stderr.mock.calls.flat()).toEqual(missing ? [expect.stringContaining(`could not extend ${missing}`)] : []);
    expect(await json("topics", "create", ...args, "4")).toEqual({ topic, created: true });
  });

  test("topics create is idempotent and creates a non-reliable topic by default", async () => {
    const topic = newTopic();
    expect(await outputOf("topics", "create", topic, "--reliable", "--partitions", "2")).toBe(
      `${topic}: created, reliable`,
    );
    expect(await json("topics", "create", topic, "--reliable", "--partitions", "2")).toEqual({ topic, created: false });
    expect(await failure("topics", "create", topic, "--reliable")).toMatchObject({ code: "TOPIC_CONFLICT" });

    const plainTopic = newTopic();
    expect(await outputOf("topics", "create", plainTopic, "--non-reliable")).toBe(
      `${plainTopic}: created, non-reliable`,
    );
  });

  test("topics list and topics describe show a partitioned topic as a single topic", async () => {
    const topic = newTopic();
    await outputOf("topics", "create", topic, "--reliable", "--partitions", "2");
    const partitions = [0, 1].map((i) => ({ topic: `${topic}-part-${i}`, dispatch: "reliable", broker: "0" }));
    const listed = { topic, dispatch: "reliable", partitions };
    expect(await json("topics", "list")).toContainEqual(listed);
    expect(await outputOf("topics", "list", "default")).toMatch(new RegExp(`^${topic} +reliable +2 +0$`, "m"));
    expect(await outputOf("topics", "list", "system")).toBe("TOPIC  DISPATCH  PARTITIONS  BROKERS");

    const subscribed = await subscribedTopic("billing");
    expect(await outputOf("topics", "describe", subscribed)).toMatch(/^subscriptions +billing$/m);
    expect(await json("topics", "describe", topic)).toEqual({ ...listed, subscriptions: [] });
  });

  test("topics delete requires --yes in non-interactive mode", async () => {
    const topic = await subscribedTopic("billing");
    const error = await failure("topics", "delete", topic);
    expect(error).toBeInstanceOf(UsageError);
    expect((error as Error).message).toContain(`${topic}, with all messages, and the subscriptions billing`);
    expect(await outputOf("topics", "delete", topic, "--yes")).toBe(`${topic}: deleted`);
    expect(await outputOf("topics", "delete", topic)).toBe(`${topic}: not found`);
  });

  test("topics unload moves a topic to another broker", async () => {
    await using cluster = await startBroker({ brokers: 2, loadMs: 5 });
    vi.stubEnv("DANUBE_ADMIN_URL", cluster.adminUrl);
    const [topic, other] = [newTopic(), newTopic()];
    await outputOf("topics", "create", topic, "--reliable");
    await outputOf("topics", "create", other, "--non-reliable");
    const ownerOf = async () =>
      ((await json("topics", "describe", topic)) as { partitions: { broker?: string }[] }).partitions[0]?.broker;
    await expect.poll(ownerOf).toBeDefined();
    const before = await ownerOf();
    expect(await outputOf("topics", "unload", topic)).toBe(`${topic}: moving to another broker`);
    await expect.poll(ownerOf).not.toBe(before);
    expect(await outputOf("topics", "unload", other, "--yes")).toBe(`${other}: moving to another broker`);
  });

  test("topics create prints the broker's warning to stderr", async () => {
    await using cluster = await startBroker({ brokers: 2, storage: "local" });
    const topic = newTopic();
    expect(await run(["topics", "create", topic, "--reliable", "--json", "--admin", cluster.adminUrl])).toMatchObject({
      code: 0,
      stdout: expect.not.stringContaining("warning"),
      stderr: expect.stringMatching(`warning: ${topic}: .* stored only on its broker`),
    });
  });
});

describe("subscriptions", () => {
  test("subscriptions create adds a subscription that retains messages until a consumer connects", async () => {
    const [topic, url] = [newTopic(), broker.urls[0] as string];
    const create = ["subscriptions", "create", topic, "billing", "--type", "exclusive", "--broker", url] as const;
    expect(await failure(...create)).toMatchObject({ code: "TOPIC_NOT_FOUND" });
    await outputOf("topics", "create", topic, "--reliable", "--partitions", "2");
    // A failure policy alone retains no messages.
    await outputOf("subscriptions", "policy", topic, "billing", "--ack-timeout-ms", "60000");
    expect(await outputOf(...create)).toBe(`billing of ${topic}: created, exclusive`);
    expect(await json(...create)).toEqual({ subscription: "billing", topic, created: false });
    const { send } = await danube.createProducer({ topic });
    await Promise.all(["a", "b"].map((text) => send(text)));
    const orders = await danube.subscribe({ topic, subscription: "billing", type: "exclusive" });
    const found: string[] = [];
    await orders.run((order) => void found.push(order.text()), { limit: 2 });
    expect(found.sort()).toEqual(["a", "b"]);
    await orders.close();
  });

  test("subscriptions create rejects non-reliable topics and a missing --broker flag", async () => {
    const [plainTopic, reliable, url] = [newTopic(), newTopic(), broker.urls[0] as string];
    await outputOf("topics", "create", plainTopic, "--non-reliable");
    await outputOf("topics", "create", reliable, "--reliable");
    const rejected = await failure("subscriptions", "create", plainTopic, "billing", "--broker", url);
    expect(rejected).toMatchObject({ code: "DISPATCH_MISMATCH" });
    expect(await failure("subscriptions", "create", reliable, "billing")).toBeInstanceOf(UsageError);
  });

  test("lists and deletes subscriptions", async () => {
    const topic = await subscribedTopic("billing");
    expect(await outputOf("subscriptions", "list", topic)).toBe("billing");
    expect(await failure("subscriptions", "unsubscribe", topic, "billing")).toBeInstanceOf(UsageError);
    const deleted = { subscription: "billing", topic, deleted: true };
    expect(await json("subscriptions", "unsubscribe", topic, "billing", "--yes")).toEqual(deleted);
    expect(await json("subscriptions", "list", topic)).toEqual([]);
    expect(await outputOf("subscriptions", "unsubscribe", topic, "billing")).toBe(`billing of ${topic}: not found`);
    const other = await subscribedTopic("team/billing");
    expect(await outputOf("subscriptions", "unsubscribe", other, "team/billing", "--yes")).toMatch(/: deleted$/);
    const live = { topic: newTopic(), subscription: "team/board" };
    await (await danube.subscribe({ ...live, type: "exclusive", create: { dispatch: "non-reliable" } })).close();
    expect(await outputOf("subscriptions", "unsubscribe", live.topic, "team/board", "--yes")).toMatch(/: deleted$/);
  });

  test("subscriptions policy preserves the settings that are not specified", async () => {
    const topic = newTopic();
    await outputOf("topics", "create", topic, "--reliable");
    expect(await json("subscriptions", "policy", topic, "s")).toBeNull();
    const args = ["--ack-timeout-ms", "600000", "--dead-letter", "/default/dead"];
    expect(await json("subscriptions", "policy", topic, "s", ...args)).toMatchObject({
      ackTimeoutMs: 600_000,
      maxRedeliveryCount: 5,
      poisonPolicy: "dead-letter",
      deadLetterTopic: "/default/dead",
    });
    const changed = (await json("subscriptions", "policy", topic, "s", "--poison", "drop")) as object;
    expect(changed).toMatchObject({ ackTimeoutMs: 600_000, poisonPolicy: "drop" });
    expect(changed).not.toHaveProperty("deadLetterTopic");
    expect(await outputOf("subscriptions", "policy", topic, "s")).toMatch(/^ack timeout ms +600000$/m);
  });

  test("subscriptions window shows and sets the window of each partition", async () => {
    const [topic, plainTopic] = [newTopic(), newTopic()];
    expect(await failure("subscriptions", "window", topic, "s")).toMatchObject({ code: "TOPIC_NOT_FOUND" });
    await outputOf("topics", "create", topic, "--reliable", "--partitions", "2");
    await outputOf("subscriptions", "window", `${topic}-part-1`, "s", "--size", "50");
    expect(await json("subscriptions", "window", topic, "s")).toMatchObject([{ window: 10 }, { window: 50 }]);
    await outputOf("subscriptions", "window", topic, "s", "--size", "100");
    expect(await outputOf("subscriptions", "window", topic, "s")).toMatch(/part-0 +100\n.*part-1 +100$/);
    await outputOf("topics", "create", plainTopic, "--non-reliable");
    expect(await outputOf("subscriptions", "window", plainTopic, "s")).toMatch(/has no window/);
    const rejected = await failure("subscriptions", "window", plainTopic, "s", "--size", "100");
    expect(rejected).toMatchObject({ code: "DISPATCH_MISMATCH" });
  });

  test("subscriptions policy does not read a change back, which a follower may not have yet", async () => {
    const topic = await subscribedTopic("billing");
    const reads = broker.calls("GetSubscriptionFailurePolicy");
    expect(await json("subscriptions", "policy", topic, "billing", "--redeliveries", "9")).toMatchObject({
      maxRedeliveryCount: 9,
    });
    expect(broker.calls("GetSubscriptionFailurePolicy")).toBe(reads + 1);
  });

  test("subscriptions unsubscribe does not report a policy without a subscription as deleted", async () => {
    const topic = await subscribedTopic("billing");
    await outputOf("subscriptions", "policy", topic, "later", "--redeliveries", "9");
    expect(await outputOf("subscriptions", "unsubscribe", topic, "later", "--yes")).toBe(
      `later of ${topic}: not found`,
    );
  });

  test("subscriptions backlog marks estimates", async () => {
    const topic = newTopic();
    const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "audit" }, { name: "billing" }] });
    await outputOf("subscriptions", "seek", topic, "later", "beginning");
    await Promise.all(Array.from({ length: 12 }, () => send("order")));
    await using billing = await danube.subscribe({ topic, subscription: "billing" });
    void billing.run(() => {});
    await broker.acknowledged(topic, "billing");

    expect(await json("subscriptions", "backlog", topic)).toEqual([
      { topic, subscription: "audit", backlog: 12, estimate: 12 },
      { topic, subscription: "billing", backlog: 0, estimate: 0 },
      { topic, subscription: "later", backlog: null, estimate: 12 },
    ]);
    const table = await outputOf("subscriptions", "backlog", topic);
    expect(table).toMatch(/audit +12\n.*billing +0\n.*later +~12$/);
  });
});

test("prefers flags to environment variables when selecting the cluster", async () => {
  await using other = await startBroker({ namespaces: ["other"] });
  const [url = ""] = other.urls;
  const unreachableUrl = `http://127.0.0.1:${await refusingPort()}`;
  const listed = async (...args: string[]) =>
    ((await json("namespaces", "list", ...args)) as string[]).includes("other");
  expect(await listed()).toBe(false);
  expect(await listed("--broker", url)).toBe(true);
  expect(await listed("--broker", `${unreachableUrl},${url}`)).toBe(true);
  expect(await listed("--broker", unreachableUrl, "--admin", url)).toBe(true);
  vi.stubEnv("DANUBE_ADMIN_URL", "");
  vi.stubEnv("DANUBE_URL", url);
  expect(await listed()).toBe(true);
  vi.stubEnv("DANUBE_URL", "ftp://a");
  expect(await failure("namespaces", "list")).toMatchObject({
    message: expect.stringMatching(/^DANUBE_URL contains an invalid URL/),
  });
});

test("creates, lists, describes and deletes namespaces", async () => {
  expect(await outputOf("namespaces", "create", "shop")).toBe("shop: created");
  expect(await outputOf("namespaces", "create", "shop")).toBe("shop: already exists");
  expect(await json("namespaces", "list")).toEqual(["default", "shop", "system"]);
  expect(await outputOf("namespaces", "describe", "shop")).toMatch(/^max message size +none$/m);
  expect(await failure("namespaces", "delete", "shop")).toBeInstanceOf(UsageError);
  expect(await outputOf("namespaces", "delete", "shop", "--yes")).toBe("shop: deleted");
  expect(await json("namespaces", "delete", "shop")).toEqual({ namespace: "shop", deleted: false });
});

test.each<[Group, string, string[], string]>([
  ["topics", "create", ["orders-part-1"], "names a partition"],
  ["topics", "create", ["/default/a", "--reliable", "--non-reliable"], "mutually exclusive"],
  ["topics", "create", ["/default/a", "--partitions", "3"], "pass --reliable to store messages, or --non-reliable"],
  ["topics", "list", ["--admin", "tcp://a"], "--admin is not a valid broker URL"],
  ["topics", "describe", [], "missing argument TOPIC"],
  [
    "subscriptions",
    "policy",
    ["/default/a", "s", "--poison", "drop", "--dead-letter", "/default/b"],
    "mutually exclusive",
  ],
  ["namespaces", "create", ["a/b"], "NAMESPACE must contain only"],
])("reports a usage error for %s %s %j", async (group, name, args, text) => {
  const error = await failure(group, name, ...args);
  expect(error).toBeInstanceOf(UsageError);
  expect((error as Error).message).toContain(text);
});

test("prints the results and errors of admin commands when run as a child process", { timeout: 60_000 }, async () => {
  expect(await run(["namespaces", "list", "--admin", broker.adminUrl])).toEqual({
    code: 0,
    stdout: "default\nsystem\n",
    stderr: "",
  });
  const { code, stderr } = await run(["topics", "create", "/none/a", "--reliable", "--admin", broker.adminUrl]);
  expect(code).toBe(1);
  expect(stderr).toMatch(/^danube: NAMESPACE_NOT_FOUND: .*danube-js namespaces create/);
});
