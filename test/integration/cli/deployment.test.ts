import { describe, expect, test, vi } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture, texts } from "../../support/fixture.ts";
import { crossProduct, sampleOf } from "../../support/tables.ts";

vi.setConfig({ testTimeout: 120_000 });
const topic = "/default/orders";
const generations = ["0.15", "0.17", "0.23"] as const;

describe.each(generations)("the deployment recipe on Danube %s", (generation) => {
  /** Divides the rows of a table among the versions. */
  function shareOf<Row>(rows: Row[]): Row[] {
    const cells = sampleOf(crossProduct({ generation: generations, row: rows }), ["generation"], ["row"]);
    return cells.filter((cell) => cell.generation === generation).map(({ row }) => row);
  }

  async function start() {
    const fixture = await createFixture({ generation, mode: "cluster" });
    const { broker } = fixture;
    await broker.createTopic(topic, { dispatch: "reliable", partitions: 2 });
    const connection = ["--broker", broker.urls.join(), "--admin", broker.adminUrl];
    async function subscriptions(command: string, ...args: string[]) {
      const result = await run(["subscriptions", command, topic, ...args, ...connection]);
      expect(result.code, result.stderr).toBe(0);
      return result;
    }
    const setPolicy = (name: string) => subscriptions("policy", name, "--ack-timeout-ms", "600000");
    async function create(name: string, ...flags: string[]) {
      const before = broker.calls("Subscribe");
      const { stdout, stderr } = await subscriptions("create", name, "--json", ...flags);
      return { created: JSON.parse(stdout).created, connects: broker.calls("Subscribe") - before, stderr };
    }
    const deploy = (name: string, ...flags: string[]) => setPolicy(name).then(() => create(name, ...flags));
    const publish = (...values: string[]) => Promise.all(values.map((text) => broker.publish(topic, text)));
    const read = async (subscription: string, count: number) =>
      (await texts(await fixture.danube.subscribe({ topic, subscription }), count)).sort();
    return { ...fixture, setPolicy, create, deploy, publish, read };
  }

  test.each(shareOf(["", "team/", "/team/"]))(
    "can be repeated, and can add a subscription (%sbilling)",
    async (prefix) => {
      const { broker, deploy, publish, read } = await start();
      expect(await deploy(`${prefix}billing`)).toEqual({ created: true, connects: 2, stderr: "" });
      await publish("a", "b");
      expect(await deploy(`${prefix}billing`)).toEqual({ created: false, connects: 0, stderr: "" });
      await broker.restart(0);
      expect(await deploy(`${prefix}billing`)).toMatchObject({ stderr: "" });
      expect(await deploy(`${prefix}audit`)).toEqual({ created: true, connects: 2, stderr: "" });
      await publish("c", "d");
      expect(await read(`${prefix}billing`, 4)).toEqual(["a", "b", "c", "d"]);
      expect(await read(`${prefix}audit`, 2)).toEqual(["c", "d"]);
    },
  );

  test.each(["billing", ...shareOf(["team/billing", "/billing"])])(
    "does not connect to the key-shared backlog of %s",
    async (name) => {
      const { broker, create, deploy, publish } = await start();
      expect(await deploy(name, "--type", "key-shared")).toMatchObject({ created: true });
      await publish("a", "b");
      await broker.restart(0);
      const { connects, stderr } = await create(name, "--type", "key-shared");
      expect(connects).toBe(0);
      expect(stderr).toMatch(name.includes("/") || generation === "0.15" ? /^$/ : /reports no cursor/);
    },
  );

  test.each(
    shareOf<[string, RegExp]>([
      ["shared", /^$/],
      ["exclusive", /cannot confirm.*slash/],
      ["failover", /cannot confirm.*slash/],
    ]),
  )("does not connect to a restarted %s subscription with a slash", async (type, warning) => {
    const { broker, create, deploy, publish } = await start();
    expect(await deploy("team/billing", "--type", type)).toEqual({ created: true, connects: 2, stderr: "" });
    await publish("a", "b");
    expect(await create("team/billing", "--type", type)).toEqual({ created: false, connects: 0, stderr: "" });
    await broker.restart(0);
    const result = await create("team/billing", "--type", type);
    expect(result).toEqual({ created: false, connects: 0, stderr: expect.stringMatching(warning) });
  });

  test("leaves a live exclusive subscription with a slash alone if --type is omitted", async () => {
    const { create } = await start();
    await create("team/billing", "--type", "exclusive");
    expect(await create("team/billing")).toEqual({ created: false, connects: 0, stderr: "" });
  });

  test("keeps a producer from connecting to a restarted subscription with a slash", async () => {
    const { broker, danube, admin, create, publish } = await start();
    await create("team/billing");
    await publish("a", "b");
    await broker.restart(0);
    const before = broker.calls("Subscribe");
    await danube.createProducer({ topic, admin, subscriptions: [{ name: "team/billing" }] });
    expect(broker.calls("Subscribe")).toBe(before);
  });

  test("lets a producer create subscriptions with a slash that have only a policy", async () => {
    const { danube, admin, setPolicy, publish, read } = await start();
    const names = ["team/billing", "team/audit"];
    await Promise.all(names.map(setPolicy));
    await danube.createProducer({ topic, admin, subscriptions: names.map((name) => ({ name })) });
    await publish("a", "b");
    expect(await Promise.all(names.map((name) => read(name, 2)))).toEqual(Array(2).fill(["a", "b"]));
  });

  test("recognizes a policy-only name with a slash through an admin client of another package copy", async () => {
    const { broker, danube, setPolicy, publish, read } = await start();
    // The fixture uses the sources, so the built package is a second copy.
    const { connectAdmin } = await import("@danube-messaging/client/admin");
    await using admin = connectAdmin(broker.adminUrl);
    // Brokers list both policies as "team", which looks like one subscription with a policy.
    await Promise.all(["team/billing", "team/audit"].map(setPolicy));
    await danube.createProducer({ topic, admin, subscriptions: [{ name: "team/billing" }] });
    await publish("a", "b");
    expect(await read("team/billing", 2)).toEqual(["a", "b"]);
  });
});

test("TLS flags are accepted with an http:// admin URL, which still gets no token on a remote host", async () => {
  const { broker } = await createFixture({ generation: "0.15" });
  const list = (...flags: string[]) => run(["namespaces", "list", "--tls-ca", "test/support/certs/ca.pem", ...flags]);
  expect(await list("--admin", broker.adminUrl)).toMatchObject({ code: 0, stderr: "" });
  expect(await list("--broker", broker.adminUrl)).toMatchObject({ code: 2 });
  const remote = await list("--admin", "http://broker.invalid:50051", "--token", "secret");
  expect(remote).toMatchObject({ code: 2, stderr: expect.stringContaining("without TLS") });
});
