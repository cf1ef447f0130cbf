import { describe, expect, test, vi } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture, texts } from "../../support/fixture.ts";

vi.setConfig({ testTimeout: 120_000 });
const topic = "/default/orders";

describe("the deployment recipe", () => {
  async function start() {
    const fixture = await createFixture({ mode: "cluster" });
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

  test.each(["", "team/", "/team/"])("can be repeated, and can add a subscription (%sbilling)", async (prefix) => {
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
  });

  test.each(["billing", "team/billing", "/billing"])("does not change the type of %s after a restart", async (name) => {
    const { broker, create, deploy, publish } = await start();
    expect(await deploy(name, "--type", "key-shared")).toMatchObject({ created: true });
    await publish("a", "b");
    await broker.restart(0);
    expect(await create(name)).toEqual({ created: false, connects: 0, stderr: "" });
  });

  test("does not change the type of an exclusive subscription that has a cursor", async () => {
    const { broker, create, publish } = await start();
    await publish("a", "b");
    await create("billing", "--type", "exclusive");
    await broker.restart(0);
    expect(await create("billing")).toEqual({ created: false, connects: 0, stderr: "" });
  });

  test.each(["shared", "exclusive", "failover"])(
    "keeps the backlog of a restarted %s subscription with a slash",
    async (type) => {
      const { broker, create, deploy, publish, read } = await start();
      expect(await deploy("team/billing", "--type", type)).toEqual({ created: true, connects: 2, stderr: "" });
      await publish("a", "b");
      expect(await create("team/billing", "--type", type)).toEqual({ created: false, connects: 0, stderr: "" });
      await broker.restart(0);
      expect(await create("team/billing", "--type", type)).toMatchObject({ stderr: "" });
      expect(await read("team/billing", 2)).toEqual(["a", "b"]);
    },
  );

  test("leaves a live exclusive subscription with a slash alone if --type is omitted", async () => {
    const { create } = await start();
    await create("team/billing", "--type", "exclusive");
    expect(await create("team/billing")).toEqual({ created: false, connects: 0, stderr: "" });
  });

  test("lets a producer create subscriptions with a slash that have only a policy", async () => {
    const { danube, setPolicy, publish, read } = await start();
    const names = ["team/billing", "team/audit"];
    await Promise.all(names.map(setPolicy));
    await danube.createProducer({ topic, subscriptions: names.map((name) => ({ name })) });
    await publish("a", "b");
    expect(await Promise.all(names.map((name) => read(name, 2)))).toEqual(Array(2).fill(["a", "b"]));
  });
});

test("TLS flags are accepted with an http:// admin URL, which still gets no token on a remote host", async () => {
  const { broker } = await createFixture();
  const list = (...flags: string[]) => run(["namespaces", "list", "--tls-ca", "test/support/certs/ca.pem", ...flags]);
  expect(await list("--admin", broker.adminUrl)).toMatchObject({ code: 0, stderr: "" });
  expect(await list("--broker", broker.adminUrl)).toMatchObject({ code: 2 });
  const remote = await list("--admin", "http://broker.invalid:50051", "--token", "secret");
  expect(remote).toMatchObject({ code: 2, stderr: expect.stringContaining("without TLS") });
});
