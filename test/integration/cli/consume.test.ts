import { describe, expect, test } from "vitest";
import { connectAdmin, deployTopic } from "../../../src/entries/admin.ts";
import { connect, defineTopic } from "../../../src/entries/main.ts";
import { broker, consuming, environment, newTopic, subscriptionsOf } from "../../support/cli-broker.ts";
import { run, start } from "../../support/command.ts";
import { refusingPort } from "../../support/refusing-port.ts";

describe("consume output", () => {
  test("prints --count messages and then deletes the temporary subscription", async () => {
    const topic = await newTopic();
    const { ended } = await consuming(topic, "--count", "2");
    expect(await subscriptionsOf(topic)).toEqual([expect.stringMatching(/^danube-consume-/)]);
    for (const text of ["one", "two é", "three"]) {
      await broker.publish(topic, text);
    }
    expect(await ended).toEqual({
      code: 0,
      stdout: "one\ntwo é\n",
      stderr: `subscribed to ${topic} from the next message; press Ctrl-C to stop\n2 messages from ${topic}\n`,
    });
    expect(await subscriptionsOf(topic)).toEqual([]);
  });

  test("does not warn of the non-reliable keys that a temporary subscription leaves", async () => {
    const topic = "/default/unstored";
    await broker.createTopic(topic, { dispatch: "non-reliable" });
    broker.fault({ rpc: "ReceiveMessages", times: 1, delayMs: 500 });
    const { ended } = await consuming(topic, "--type", "key-shared", "--count", "3");
    await Promise.all(Array.from({ length: 8 }, () => broker.publish(topic, "tick")));
    expect((await ended).stderr).toMatch(/^subscribed .*\n3 messages from \S+\n$/);
  });

  test("? in --keys matches one byte, as it does on brokers", async () => {
    const topic = await newTopic();
    const { ended } = await consuming(topic, "--keys", "K?ln", "--keys", "Z??r*", "--count", "2");
    for (const key of ["Köln", "Koln", "Zürich"]) {
      await broker.publish(topic, key, { key });
    }
    expect((await ended).stdout).toBe("Koln\nZürich\n");
  });

  test("--json prints all message fields, with binary payloads as base64", async () => {
    const topic = await newTopic();
    const { ended } = await consuming(topic, "--json", "--count", "2", "--quiet");
    await broker.publish(topic, 'a "b"\n', { key: "k", attributes: { source: "test" } });
    await broker.publish(topic, Uint8Array.of(0xff, 0));
    const { code, stdout, stderr } = await ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    const shared = { topic, producer: expect.any(String), time: expect.stringMatching(/^\d{4}-.*Z$/) };
    expect(
      stdout
        .trimEnd()
        .split("\n")
        .map((line) => JSON.parse(line)),
    ).toEqual([
      { ...shared, offset: 0, key: "k", attributes: { source: "test" }, payload: 'a "b"\n' },
      { ...shared, offset: 1, attributes: {}, payloadBase64: "/wA=" },
    ]);
  });

  test("--schema exits without acknowledging a message that cannot be decoded", async () => {
    const topic = await newTopic();
    const { ended } = await consuming(topic, "--schema", "int64", "--subscription", "numbers");
    await broker.publish(topic, Uint8Array.of(0, 0x20, 0, 0, 0, 0, 0, 1));
    await broker.publish(topic, "none");
    const { code, stdout, stderr } = await ended;
    expect({ code, stdout }).toEqual({ code: 1, stdout: "9007199254740993\n" });
    expect(stderr).toMatch(/^danube: SCHEMA_REJECTED: /m);
    const others = await run(["consume", topic, "-s", "numbers", "--count", "1"], "", environment());
    expect(others.stdout).toBe("none\n");
  });
});

describe("consume exit conditions", () => {
  test("exits 0 after the --for duration if no message arrives", async () => {
    const topic = await newTopic();
    const { code, stdout, stderr } = await run(["consume", topic, "--for", "200ms"], "", environment());
    expect({ code, stdout }).toEqual({ code: 0, stdout: "" });
    expect(stderr).toContain(`0 messages from ${topic}`);
  });

  test("exits 1 with --for when the topic does not exist", async () => {
    const { code, stderr } = await run(["consume", "/default/not-there", "--for", "200ms"], "", environment());
    expect(code).toBe(1);
    expect(stderr).toContain("waiting up to 5 s for it");
    expect(stderr).toContain("danube: TOPIC_NOT_FOUND: /default/not-there does not exist");
  });

  test.skipIf(process.platform === "win32")("deletes the temporary subscription when the terminal closes", async () => {
    const topic = await newTopic();
    const terminal = { NODE_OPTIONS: "--import=data:text/javascript,process.stdout.isTTY=true" };
    const { child, ended } = start(["consume", topic], { ...environment(), ...terminal });
    await new Promise<void>((resolve) => child.stderr.on("data", (text) => text.includes("subscribed") && resolve()));
    child.kill("SIGHUP");
    expect((await ended).code).toBe(130);
    expect(await subscriptionsOf(topic)).toEqual([]);
  });

  test("warns if the temporary subscription cannot be deleted", async () => {
    const topic = await newTopic();
    const unreachableUrl = `http://127.0.0.1:${await refusingPort()}`;
    const { code, stderr } = await run(
      ["consume", topic, "--for", "1ms", "--admin", unreachableUrl],
      "",
      environment(),
    );
    expect(code).toBe(0);
    expect(stderr).toMatch(
      /^danube: cannot delete the temporary subscription: UNAVAILABLE.*\n.* unsubscribe \S+ danube-consume-\w+`/m,
    );
  });
});

test.each<[string[], string]>([
  [["--json", "--format", "%s"], "--json cannot be used with"],
  [["--format", "%x"], "unknown --format field %x"],
  [["--schema", "xml"], "--schema must be one of topic"],
  [["--for", "soon"], "--for must be a duration"],
  [["--keys", "a", "--subscription", "work", "--type", "shared"], "key-shared"],
])("consume reports a usage error for %j", async (args, text) => {
  const { code, stderr } = await run(["consume", "/default/any", ...args], "", environment());
  expect(code).toBe(2);
  expect(stderr).toContain(text);
});

describe("consume --subscription without --type", () => {
  const withoutAdminUrl = { DANUBE_URL: broker.urls[0] as string };

  test.each([
    ["shared", withoutAdminUrl],
    ["key-shared", withoutAdminUrl],
    ["key-shared", environment()],
    ["failover", withoutAdminUrl],
    ["exclusive", withoutAdminUrl],
  ] as const)("joins a %s subscription with its stored type (%#)", async (type, variables) => {
    const topic = await newTopic();
    await using danube = connect({ brokers: broker.urls });
    await using admin = connectAdmin(broker.adminUrl);
    await deployTopic(danube, admin, defineTopic({ topic, subscriptions: [{ name: "billing", type }] }));
    await broker.publish(topic, "one");
    const { stdout, stderr } = await run(["consume", topic, "-s", "billing", "--count", "1"], "", variables);
    expect([stdout, stderr]).toEqual(["one\n", expect.stringContaining(`as billing (${type});`)]);
  });

  test("creates a shared subscription", async () => {
    const { stderr } = await run(["consume", await newTopic(), "-s", "billing", "--for", "10ms"], "", environment());
    expect(stderr).toContain("as billing (shared);");
  });

  test("does not displace an exclusive consumer", async () => {
    const topic = await newTopic();
    await using danube = connect({ brokers: broker.urls });
    await danube.subscribe({ topic, subscription: "billing", type: "exclusive" });
    const { code, stderr } = await run(["consume", topic, "-s", "billing", "--for", "10ms"], "", environment());
    expect([code, stderr]).toEqual([1, expect.stringContaining("can't be shared")]);
  });
});
