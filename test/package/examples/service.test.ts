import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { connect } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { avro } from "@danube-messaging/client/avro";
import { type BrokerOptions, startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import { executableOf, type Runtime, runtimes } from "../../../scripts/runtimes.ts";
import { startProgram, supervised } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";

const timeoutMs = 60_000;

async function setUp(runtime: Runtime, options: BrokerOptions = {}) {
  // A copy inside the project, so that it can be edited, and still imports the package by its name.
  mkdirSync(".test-results", { recursive: true });
  const folder = mkdtempSync(".test-results/service-");
  cpSync("examples/service", folder, { recursive: true });
  const broker = await startBroker({ tokens: ["valid-token"], autoCreateTopics: false, ...options });
  onTestFinished(() => broker.close().then(() => rmSync(folder, { recursive: true })));
  const env = {
    DANUBE_URL: broker.urls.join(),
    DANUBE_TOKEN_FILE: join(folder, "token"),
    DATABASE_FILE: join(folder, "invoices.db"),
    NO_COLOR: "1",
  };
  writeFileSync(env.DANUBE_TOKEN_FILE, "valid-token\n");

  async function start(name: string, firstOutput: "stdout" | "stderr" = "stdout") {
    const port = await freePort();
    const args = [...(runtime === "deno" ? ["run", "-A"] : []), join(folder, `${name}.ts`)];
    const child = spawn(executableOf(runtime), args, { env: { ...process.env, ...env, PORT: String(port) } });
    onTestFinished(() => void child.kill("SIGKILL"));
    let stderr = "";
    child.stderr.on("data", (text) => (stderr += text));
    const result = once(child, "close").then(([code]) => ({ code, stderr }));
    await Promise.race([once(child[firstOutput], "data"), result]);
    const statusOf = async (path: string, init?: RequestInit) =>
      (await fetch(`http://127.0.0.1:${port}${path}`, init)).status;
    return { child, result, statusOf, stderr: () => stderr };
  }
  /** Returns a function that rolls the change back. */
  function release(file: string, from: string, to: string): () => void {
    const before = readFileSync(join(folder, file), "utf8");
    expect(before).toContain(from);
    writeFileSync(join(folder, file), before.replace(from, to));
    return () => writeFileSync(join(folder, file), before);
  }
  return { broker, env, start, release };
}

test.for(runtimes)("%s: the service bills each order once, and outlasts a locked database", async (runtime) => {
  const { broker, env, start } = await setUp(runtime);
  const success = { code: 0, stderr: "" };
  expect(await (await start("deploy")).result).toEqual(success);
  const publisher = await start("publisher");
  const post = (id: string, total: unknown) =>
    publisher.statusOf("/orders", { method: "POST", body: JSON.stringify({ id, customer: id, total }) });
  expect([await post("early", 1), await post("invalid", "1")]).toEqual([202, 400]);
  expect(await (await start("deploy")).result).toEqual(success);

  using database = new DatabaseSync(env.DATABASE_FILE);
  database.exec("BEGIN EXCLUSIVE");
  const first = await start("consumer");
  await expect(broker.acknowledged("/store/orders", "billing", 2_000)).rejects.toMatchObject({ code: "TIMEOUT" });
  database.exec("COMMIT");
  await broker.acknowledged("/store/orders", "billing", timeoutMs);
  expect([await first.statusOf("/ready"), await first.statusOf("/live")]).toEqual([200, 200]);
  first.child.kill("SIGINT");
  expect(await first.result).toEqual({
    code: 0,
    stderr: expect.stringMatching(/^handler-failed early\.\w+: .*is locked/),
  });

  await start("consumer");
  await Promise.all([post("early", 1), post("refund", -1), post("late", 2)]);
  await broker.acknowledged("/store/orders", "billing", timeoutMs);
  const invoices = database.prepare("SELECT order_id FROM invoices").all();
  expect(invoices.map(({ order_id }) => order_id)).toEqual(["early", "late"]);
  const replay = await (await start("replay")).result;
  expect(replay).toEqual({ code: 1, stderr: expect.stringMatching(/dead letter refund\.\w+ failed again/) });
  expect(database.prepare("SELECT id FROM dead_letters").all()).toMatchObject([
    { id: expect.stringMatching(/^refund\./) },
  ]);
  publisher.child.kill("SIGTERM");
  expect(await publisher.result).toEqual(success);
});

test("a consumer is not ready until it can use its database", async () => {
  const { env, start } = await setUp("node");
  await (await start("deploy")).result;
  writeFileSync(env.DATABASE_FILE, "This file is not a database.");
  const { statusOf, stderr } = await start("consumer", "stderr");
  await expect
    .poll(() => stderr().match(/waiting for the database/g)?.length, { timeout: timeoutMs })
    .toBeGreaterThan(1);
  expect([await statusOf("/live"), await statusOf("/ready")]).toEqual([200, 503]);
  writeFileSync(env.DATABASE_FILE, "");
  await expect.poll(() => statusOf("/ready"), { timeout: timeoutMs }).toBe(200);
});

test.for(runtimes)("%s: the consumer receives each transform, bigint and string boolean once", async (runtime) => {
  const { broker, env, start, release } = await setUp(runtime);
  const fields =
    "total: z.string().transform((euros) => Number(euros) * 100), account: z.bigint(), gift: z.stringbool(),";
  release("config.ts", "total: z.number(),", fields);
  release("config.ts", "schema: Order,", '$& asPassed: ["total"],');
  release("billing.ts", "await saveInvoice(", "console.error(String([payload.account + 1n, payload.gift])); $&");
  await (await start("deploy")).result;
  const [consumer, { statusOf }] = await Promise.all([start("consumer"), start("publisher")]);
  const body = '{"id":"o-1","customer":"c","total":"12.5","account":9007199254740993,"gift":"no"}';
  expect(await statusOf("/orders", { method: "POST", body })).toBe(202);
  await broker.acknowledged("/store/orders", "billing", timeoutMs);
  using database = new DatabaseSync(env.DATABASE_FILE);
  expect(database.prepare("SELECT total FROM invoices").all()).toMatchObject([{ total: 1250 }]);
  await expect.poll(consumer.stderr).toBe("9007199254740994,false\n");
});

test("an order that only the schema's transform makes unpublishable is logged, and is no 400", async () => {
  const { start, release } = await setUp("node");
  release("config.ts", "total: z.number(),", "total: z.number().transform((euros) => euros * 100),");
  await (await start("deploy")).result;
  const { statusOf, stderr } = await start("publisher");
  const post = (total: unknown) =>
    statusOf("/", { method: "POST", body: JSON.stringify({ id: "o", customer: "c", total }) });
  expect([await post("1"), await post(1)]).toEqual([400, 500]);
  await expect.poll(stderr).toContain("#/total: a transform");
});

test("a repeated order is billed once, and a different order with its ID becomes a dead letter", async () => {
  const { broker, env, start } = await setUp("node");
  await (await start("deploy")).result;
  const [first, { statusOf }] = await Promise.all([start("consumer"), start("publisher")]);
  async function post(order: object) {
    expect(await statusOf("/orders", { method: "POST", body: JSON.stringify(order) })).toBe(202);
    await broker.acknowledged("/store/orders", "billing", timeoutMs);
  }
  using database = new DatabaseSync(env.DATABASE_FILE, { timeout: 5_000 });
  database.exec("INSERT INTO invoices VALUES ('/store/orders billing-eu o-1', 'o-1', 7)");
  await post({ id: "o-1", customer: "ada", total: 10 });
  // A new process remembers no message IDs, so only the database can recognize the repeated order.
  first.child.kill("SIGTERM");
  await first.result;
  await start("consumer");
  await post({ total: 10, customer: "ada", id: "o-1" });
  await post({ id: "o-1", customer: "bob", total: 10 });
  expect(database.prepare("SELECT total FROM invoices").all()).toMatchObject([{ total: 7 }, { total: 10 }]);
  expect(database.prepare("SELECT key, reason FROM dead_letter_details").all()).toMatchObject([
    { key: "bob", reason: "Error: a different order with the ID o-1 already has an invoice" },
  ]);
});

test("the consumer and the replay work with added columns", async () => {
  const { broker, env, start } = await setUp("node");
  await (await start("deploy")).result;
  const [, { statusOf }] = await Promise.all([start("consumer"), start("publisher")]);
  using database = new DatabaseSync(env.DATABASE_FILE, { timeout: 5_000 });
  for (const table of ["invoices", "dead_letters", "dead_letter_details"]) {
    database.exec(`ALTER TABLE ${table} ADD region TEXT NOT NULL DEFAULT 'north'`);
  }
  for (const total of [1, -1]) {
    const body = JSON.stringify({ id: `o${total}`, customer: "ada", total });
    expect(await statusOf("/orders", { method: "POST", body })).toBe(202);
  }
  await broker.acknowledged("/store/orders", "billing", timeoutMs);
  expect(database.prepare("SELECT order_id, region FROM invoices").all()).toMatchObject([
    { order_id: "o1", region: "north" },
  ]);
  expect((await (await start("replay")).result).stderr).toMatch(/o-1\.\w+ failed again.*first reason: .*CHECK/);
});

test("a consumer takes no orders while its table has other columns", async () => {
  const { broker, env, start } = await setUp("node");
  await (await start("deploy")).result;
  using database = new DatabaseSync(env.DATABASE_FILE, { timeout: 5_000 });
  database.exec("CREATE TABLE invoices (order_id TEXT, total REAL)");
  await broker.publish("/store/orders", JSON.stringify({ id: "o-1", customer: "c", total: 1 }), { key: "c" });
  const [{ statusOf, stderr }, stopped] = await Promise.all([start("consumer", "stderr"), start("consumer", "stderr")]);
  stopped.child.kill("SIGTERM");
  expect((await stopped.result).code).toBe(0);
  expect(stderr()).toMatch(/waiting for the database: .*has no column named key/);
  expect([await statusOf("/ready"), await statusOf("/live")]).toEqual([503, 200]);

  database.exec("DROP TABLE invoices");
  await broker.acknowledged("/store/orders", "billing", timeoutMs);
  expect(database.prepare("SELECT order_id FROM invoices").all()).toMatchObject([{ order_id: "o-1" }]);
  await expect.poll(() => statusOf("/ready")).toBe(200);
});

test("the replay recovers every order of a bad release, whose log shows no credentials", async () => {
  const { broker, env, start, release } = await setUp("node", { faults: "0.23" });
  await (await start("deploy")).result;
  const bug = `throw Object.assign(new Error("no tax", { cause: new RangeError("no rate") }), { token: "hunter2" });`;
  release("database.ts", "PRAGMA busy_timeout", "PRAGMA synchronous = OFF; $&");
  const rollBack = release("billing.ts", "await saveInvoice(", `${bug} $&`);
  const [consumer, publisher] = await Promise.all([start("consumer"), start("publisher")]);
  const count = 300;
  for (let i = 0; i < count; i++) {
    const body = JSON.stringify({ id: `o-${i}`, customer: `c-${i}`, total: i });
    expect(await publisher.statusOf("/orders", { method: "POST", body })).toBe(202);
  }
  await broker.acknowledged("/store/orders", "billing", timeoutMs);
  consumer.child.kill("SIGTERM");
  const { stderr } = await consumer.result;
  expect(stderr).toMatch(/dead-lettered o-299\.\w+: Error: no tax\n +at bill .*caused by RangeError: no rate/s);
  expect(stderr).not.toContain("hunter2");

  rollBack();
  expect(await (await start("replay")).result).toEqual({ code: 0, stderr: "" });
  using database = new DatabaseSync(env.DATABASE_FILE);
  expect(database.prepare("SELECT * FROM invoices").all()).toHaveLength(count);
  expect(database.prepare("SELECT * FROM dead_letters").all()).toEqual([]);
});

test("a dead letter keeps its key, attributes, reason and schema version, and is replayed with them", async () => {
  const { broker, env, start, release } = await setUp("node");
  const fields = ["id", "customer", "total", "tax"].map((name, i) => ({ name, type: i < 2 ? "string" : "double" }));
  const record = JSON.stringify({ type: "record", name: "Order", fields });
  const options = `{ schema: ${record}, encoding: "datum", register: false }`;
  release(
    "config.ts",
    'json("store-orders-value", { schema: Order, register: false })',
    `avro("store-orders-value", ${options})`,
  );
  release("config.ts", "import { z }", 'import { avro } from "@danube-messaging/client/avro"; $&');
  await (await start("deploy")).result;
  await using danube = connect({ brokers: broker.urls, token: "valid-token" });
  const schema = avro("store-orders-value", { schema: record, encoding: "datum" });
  const { send } = await danube.createProducer({ topic: "/store/orders", schema });
  await send({ id: "o-1", customer: "ada", total: 100, tax: 19 }, { key: "ada", attributes: { tenant: "north" } });
  const rollBack = release("billing.ts", "await saveInvoice(", 'throw new RangeError("no rate"); $&');
  await start("consumer");
  await broker.acknowledged("/store/orders", "billing", timeoutMs);
  using database = new DatabaseSync(env.DATABASE_FILE, { timeout: 5_000 });
  const details = { reason: "RangeError: no rate", schema_version: 1, failed_at: expect.stringMatching(/^20\d\d-/) };
  expect(database.prepare("SELECT * FROM dead_letter_details").all()).toMatchObject([details]);

  rollBack();
  release(
    "config.ts",
    record,
    record.replace('"total"', '"swapped"').replace('"tax"', '"total"').replace('"swapped"', '"tax"'),
  );
  release("billing.ts", "{ id, payload }", "{ id, key, attributes, payload }");
  release("billing.ts", "`, payload", " ` + key + attributes.tenant, payload");
  await (await start("deploy")).result;
  expect(await (await start("replay")).result).toEqual({ code: 0, stderr: "" });
  expect(database.prepare("SELECT * FROM invoices").all()).toMatchObject([
    { key: expect.stringMatching(/ adanorth$/), total: 100 },
  ]);
  expect(database.prepare("SELECT * FROM dead_letter_details").all()).toEqual([]);
});

test.each(["service-1.db", "service-2.db"])(
  "%s opens with all its rows, and a letter needs no details",
  async (file) => {
    const { env, start } = await setUp("node");
    cpSync(`test/stored/databases/${file}`, env.DATABASE_FILE);
    expect(await (await start("replay")).result).toEqual({ code: 0, stderr: "" });
    using database = new DatabaseSync(env.DATABASE_FILE);
    const invoices = database.prepare("SELECT order_id FROM invoices").all();
    expect(invoices.map(({ order_id }) => order_id)).toEqual(["billed", "first", "second"]);
    expect(database.prepare("INSERT OR REPLACE INTO dead_letters VALUES (?, ?, ?)").run("s", "id", "").changes).toBe(1);
  },
);

test("the deployment refuses a required field, and accepts added partitions and a rollback", async () => {
  const { broker, start, release } = await setUp("node");
  const deploy = async () => (await start("deploy")).result;
  await deploy();
  const undo = release("config.ts", "total: z.number(),", "$& country: z.string(),");
  expect(await deploy()).toEqual({ code: 1, stderr: expect.stringContaining("country: required by the reader") });
  undo();

  const rollBack = release("config.ts", "partitions: 3", "partitions: 5");
  expect((await deploy()).code).toBe(0);
  rollBack();
  expect(await deploy()).toEqual({ code: 0, stderr: "" });
  await using admin = connectAdmin({ url: broker.urls.join(), token: "valid-token" });
  expect(await admin.subscriptions.exists("/store/orders-part-4", "billing")).toBe(true);
  expect(await admin.subscriptions.failurePolicy("/store/orders-part-4", "billing")).toMatchObject({
    ackTimeoutMs: 600_000,
  });
});

test("the deployment refuses an existing topic without partitions", async () => {
  const { broker, start } = await setUp("node");
  await using admin = connectAdmin({ url: broker.urls.join(), token: "valid-token" });
  await admin.namespaces.create("store");
  await admin.topics.create("/store/orders", { dispatch: "reliable" });
  const { result } = await start("deploy");
  expect(await result).toEqual({ code: 1, stderr: expect.stringContaining("already exists without partitions") });
});

test("the publisher rejects large bodies and other methods, and a signal during startup is no failure", async () => {
  const { broker, start } = await setUp("node");
  await (await start("deploy")).result;
  const { statusOf } = await start("publisher");
  const request = (method: string, note = "") =>
    statusOf("/orders", { method, body: JSON.stringify({ id: "o-1", customer: "c", total: 1, note }) });
  expect([await request("POST", "x".repeat(2e6)), await request("PUT"), await statusOf("/")]).toEqual([413, 405, 200]);
  expect(await request("POST", "x".repeat(2e5))).toBe(202);
  const body = JSON.stringify({ id: "o-2", customer: "ada 😀".slice(0, -1), total: 1 });
  expect(await statusOf("/orders", { method: "POST", body })).toBe(202);

  await broker.kill(0);
  for (const name of ["publisher", "consumer"]) {
    const { child, result } = await start(name, "stderr");
    child.kill("SIGTERM");
    expect(await result).toEqual({ code: 0, stderr: expect.not.stringContaining("failed") });
  }
});

test("the publisher stays ready while one broker of three is down", async () => {
  const { broker, start } = await setUp("node", { brokers: 3, failoverMs: 120_000 });
  await (await start("deploy")).result;
  const { statusOf, stderr } = await start("publisher");
  await broker.kill(broker.topics().find(({ topic }) => topic === "/store/orders-part-1")?.owner as number);
  const statuses: number[] = [];
  for (let i = 0; i < 12; i++) {
    const body = JSON.stringify({ id: `o-${i}`, customer: `c-${i}`, total: 1 });
    statusOf("/orders", { method: "POST", body }).then(
      (status) => statuses.push(status),
      () => {},
    );
  }
  await expect.poll(stderr, { timeout: timeoutMs }).toContain("no message to /store/orders-part-1");
  expect([await statusOf("/ready"), await statusOf("/live")]).toEqual([200, 200]);
  expect(new Set(statuses)).toEqual(new Set([202]));
});

test.for(["service/consumer", "service/publisher", "consumer/worker", "consumer/database", "agent/worker"])(
  "%s exits after a failure under a process manager",
  async (name) => {
    await using broker = await startBroker({ tokens: ["valid-token"] });
    const env = { DANUBE_URL: broker.urls[0], DATABASE_FILE: ":memory:", PORT: "0" };
    const program = startProgram([...supervised(`./examples/${name}.ts`), ":memory:"], env);
    expect(await program.ended).toEqual([1, null]);
    expect(program.output).toContain("UNAUTHENTICATED");
  },
);

test("the demo counts all invoices, without a warning", async () => {
  const demo = startProgram(["examples/service/demo.ts"], { PORT: String(await freePort()) });
  expect(await demo.ended, demo.output).toEqual([0, null]);
  expect(demo.output).toContain("200 orders, 200 invoices");
  expect(demo.output).not.toContain("danube:");
});
