// Runs examples/outbox on a real PostgreSQL, and checks that it reads the stored tables.

import { cpSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { startProgram } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";
import { type Postgres, startPostgres } from "../../support/postgres.ts";

const patience = { timeout: 90_000, interval: 200 };

const addDigest = readFileSync("examples/outbox/add-digest.sql", "utf8");

async function startDatabase(sqlFile = "examples/outbox/tables.sql") {
  const postgres = await startPostgres();
  onTestFinished(async () => await postgres[Symbol.asyncDispose]());
  await postgres.query(readFileSync(sqlFile, "utf8"));
  return postgres;
}

/** Adds a required column to each empty table. It comes before `total`, which an insert by position would miss. */
function addColumns(postgres: Postgres): Promise<unknown> {
  const column = "noted_at TIMESTAMPTZ NOT NULL DEFAULT now()";
  return postgres.query(`ALTER TABLE outbox ADD ${column};
    ALTER TABLE orders DROP total, ADD ${column}, ADD total NUMERIC;
    ALTER TABLE invoices DROP total, ADD ${column}, ADD total NUMERIC`);
}

/** Creates the role `shop`, which has only table grants, and returns its URL. */
async function createRole(postgres: Postgres): Promise<string> {
  await postgres.query(
    "CREATE ROLE shop LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON orders, outbox, invoices TO shop",
  );
  return postgres.url.replace("postgres@", "shop@");
}

async function setUp(sqlFile?: string) {
  const [postgres, broker] = await Promise.all([startDatabase(sqlFile), startBroker()]);
  onTestFinished(() => broker.close());
  const env = { DANUBE_URL: broker.urls.join(), DATABASE_URL: postgres.url };

  async function start(name: string, variables = {}) {
    const PORT = String(await freePort());
    const program = startProgram([`examples/outbox/${name}.ts`], { ...env, ...variables, PORT });
    await program.prints({ deploy: "is ready", publisher: "accepting", consumer: "waiting" }[name] ?? "");
    const url = `http://127.0.0.1:${PORT}`;
    const post = async (id: string, fields: object = {}) =>
      (await fetch(url, { method: "POST", body: JSON.stringify({ id, customer: "c", total: 1, ...fields }) })).status;
    const probes = () => Promise.all(["live", "ready"].map(async (path) => (await fetch(`${url}/${path}`)).status));
    return Object.assign(program, { post, probes, metrics: async () => (await fetch(`${url}/metrics`)).text() });
  }
  const invoices = async () =>
    (await postgres.query("SELECT order_id FROM invoices")).map(({ order_id }) => order_id).sort();

  /** Checks the rows of the stored tables, and that the programs bill the unconfirmed orders. */
  async function expectStoredOrders(unconfirmed: string[]) {
    const waiting = await postgres.query("SELECT id FROM outbox WHERE error IS NULL ORDER BY position");
    expect(waiting.map(({ id }) => id)).toEqual(unconfirmed);
    const order = { id: "waiting", customer: "Zoë 😀", total: String(0.1 + 0.2) };
    expect(await postgres.query("SELECT id, customer, total FROM orders")).toEqual(expect.arrayContaining([order]));

    await start("deploy");
    const [{ post, metrics }] = await Promise.all([start("publisher"), start("consumer")]);
    expect(await post("new")).toBe(202);
    await expect.poll(metrics, patience).toBe("outbox_oldest_age_seconds 0\noutbox_failed_orders 1\n");
    expect(await invoices()).toEqual(["confirmed", "new", ...unconfirmed].sort());
    const repeat = (changes = {}) => post("waiting", { customer: "Zoë 😀", total: 0.1 + 0.2, ...changes });
    expect([await repeat(), await repeat({ total: 13 }), await repeat({ customer: "c" })]).toEqual([202, 409, 409]);
    expect(await postgres.query("SELECT id FROM outbox")).toEqual([{ id: "failed" }]);
  }
  return { postgres, env, start, invoices, expectStoredOrders };
}

test("every order is billed through a restart and a read-only spell, and only bad ones fail", async () => {
  const { postgres, start, invoices } = await setUp();
  await start("deploy");
  const publisher = await start("publisher");
  const { post, metrics } = publisher;
  expect([await post("a"), await post("a"), await post("nul", { customer: "a\0" })]).toEqual([202, 202, 400]);
  expect(await post("refund", { total: -1 })).toBe(202);
  await expect.poll(metrics).toMatch(/^outbox_oldest_age_seconds [1-9]\d*\.\d+\noutbox_failed_orders 0\n$/);

  await postgres.stop();
  expect(await post("b")).toBe(503);
  await postgres.start();
  expect(await post("b")).toBe(202);

  const consumer = await start("consumer", { DATABASE_URL: await createRole(postgres) });
  await expect.poll(invoices, patience).toEqual(["a", "b"]);
  await postgres.query("ALTER ROLE shop SET default_transaction_read_only = on");
  await postgres.query("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = 'shop'");
  expect(await post("c")).toBe(202);
  await consumer.prints("read-only transaction");
  await postgres.query("ALTER ROLE shop RESET default_transaction_read_only");
  await postgres.stop();
  await postgres.start();

  await expect.poll(metrics, patience).toBe("outbox_oldest_age_seconds 0\noutbox_failed_orders 1\n");
  expect(await invoices()).toEqual(["a", "b", "c"]);
  const failed = [{ id: "refund", error: expect.stringContaining("check constraint") }];
  expect(await postgres.query("SELECT id, error FROM outbox")).toEqual(failed);
  expect(await Promise.all([publisher.kill("SIGTERM"), consumer.kill("SIGTERM")])).toEqual([
    [0, null],
    [0, null],
  ]);
});

test("the programs work behind PgBouncer with only table grants, and the server ends a blocked query", async () => {
  const { postgres, start, invoices } = await setUp();
  await createRole(postgres);
  const variables = { DATABASE_URL: await postgres.startPooler("shop") };
  await start("deploy");
  const [publisher] = await Promise.all([start("publisher", variables), start("consumer", variables)]);
  expect(await publisher.post("a")).toBe(202);
  await expect.poll(invoices, patience).toEqual(["a"]);

  await postgres.query(`CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); END';
    CREATE TRIGGER hang BEFORE INSERT ON orders EXECUTE FUNCTION hang()`);
  expect(await publisher.post("b")).toBe(503);
  const sleeping = () => postgres.query("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
  await expect.poll(sleeping, patience).toEqual([]);
});

test("a replica is ready once it may write to its tables, and stays ready in an outage", async () => {
  const { postgres, start } = await setUp();
  const variables = { DATABASE_URL: await createRole(postgres) };
  await postgres.query("ALTER ROLE shop SET default_transaction_read_only = on");
  await start("deploy");
  const replicas = await Promise.all([start("publisher", variables), start("consumer", variables)]);
  const probes = async () => (await Promise.all(replicas.map(({ probes }) => probes()))).flat();
  const haveTriedTwice = () => replicas.every(({ output }) => output.split("waiting for the database").length > 2);
  await vi.waitUntil(haveTriedTwice, patience);
  expect(await probes()).toEqual([200, 503, 200, 503]);

  await postgres.query("ALTER ROLE shop RESET default_transaction_read_only");
  await expect.poll(probes, patience).toEqual([200, 200, 200, 200]);
  await postgres.stop();
  expect(await replicas[0].post("a")).toBe(503);
  expect(await probes()).toEqual([200, 200, 200, 200]);
});

test("a publisher is not ready until its tables are migrated, and the earlier release still writes to them", async () => {
  const { postgres, start } = await setUp("test/stored/databases/outbox.sql");
  await postgres.query("ALTER TABLE outbox RENAME sends TO attempts");
  const publisher = await start("publisher");
  await publisher.prints('column "digest" of relation "orders" does not exist');
  expect([await publisher.post("a"), ...(await publisher.probes())]).toEqual([503, 200, 503]);

  await postgres.query(addDigest);
  await postgres.query("INSERT INTO orders VALUES ('earlier', 'c', 1)");
  await publisher.prints('column "sends" of relation "outbox" does not exist');
  await postgres.query("ALTER TABLE outbox RENAME attempts TO sends");
  await expect.poll(publisher.probes, patience).toEqual([200, 200]);
  const { post } = publisher;
  expect([await post("earlier"), await post("a"), await post("a", { note: "other" })]).toEqual([202, 202, 409]);
});

test("only an order's own values get 400, and every other database error is logged", async () => {
  const { postgres, start } = await setUp();
  const publisher = await start("publisher");
  const trigger = (body: string) => `CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN ${body}; END$$;
    CREATE TRIGGER fail BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION fail()`;
  async function postAfter(change: string): Promise<number> {
    await postgres.query(`DROP SCHEMA public CASCADE; CREATE SCHEMA public;
      ${readFileSync("examples/outbox/tables.sql", "utf8")} ${change}`);
    publisher.output = "";
    return publisher.post("a", { customer: "ada", total: 100 });
  }

  for (const change of [
    "ALTER TABLE orders ALTER customer TYPE VARCHAR(2)",
    "ALTER TABLE orders ALTER total TYPE NUMERIC(2)",
    "ALTER TABLE orders ADD CHECK (total < 100)",
    "CREATE TABLE customers (id TEXT PRIMARY KEY); ALTER TABLE orders ADD FOREIGN KEY (customer) REFERENCES customers",
    trigger("RAISE 'too much' USING TABLE = 'orders', COLUMN = 'total'"),
  ]) {
    expect(await postAfter(change), change).toBe(400);
    expect(publisher.output).not.toContain("the database failed");
  }

  for (const [code, change] of [
    ["23502", "ALTER TABLE orders ADD region TEXT NOT NULL"],
    ["23502", "ALTER TABLE outbox ADD customer TEXT NOT NULL"],
    ["23514", "ALTER TABLE orders ADD region TEXT, ADD CHECK (total = 0 OR region IS NOT NULL)"],
    ["23514", "ALTER TABLE orders ADD CHECK (false)"],
    ["23505", "INSERT INTO outbox (position, id, payload, error) VALUES (1, 'restored', '{}', 'failed')"],
    ["22001", "ALTER TABLE orders ALTER digest TYPE VARCHAR(2)"],
    ["22003", "CREATE SEQUENCE numbers START 40000; ALTER TABLE orders ADD number SMALLINT DEFAULT nextval('numbers')"],
    ["P0001", trigger("RAISE 'the audit log is full'")],
  ] as const) {
    expect(await postAfter(change), change).toBe(503);
    await publisher.prints(`the database failed: [${code}]`);
  }
});

test("without the standby, at most ten commits wait, and no attempt counts as stored", async () => {
  const { postgres, env, start } = await setUp();
  await using standby = await postgres.startStandby();
  await start("deploy");
  const { post } = await start("publisher");
  expect(await post("before")).toBe(202);
  await standby.stop();

  const waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
  for (const round of "abc") {
    const statuses = await Promise.all(Array.from({ length: 10 }, (_, i) => post(`${round}${i}`)));
    expect(new Set(statuses)).toEqual(new Set([503]));
  }
  expect((await postgres.query(`SELECT 1 ${waiting}`)).length).toBeLessThanOrEqual(10);

  // Either function leaves a commit that only the primary has, which the next attempt finds.
  const saveInvoice = `import { saveInvoice } from "./examples/outbox/database.ts";
    await saveInvoice({ id: "x", customer: "c", total: 1 }, new AbortController().signal); process.exit();`;
  for (const end of ["pg_terminate_backend", "pg_cancel_backend", "pg_terminate_backend"]) {
    const billing = startProgram(["--input-type=module", "--eval", saveInvoice], env);
    let results: unknown;
    void Promise.all([post("x"), billing.ended]).then((values) => (results = values));
    await vi.waitUntil(() => postgres.query(`SELECT ${end}(pid) ${waiting}`).then(() => results), patience);
    expect(results, end).toEqual([503, [1, null]]);
    expect(billing.output).toContain("the database cannot store invoices");
  }
  expect(await postgres.query("SELECT id FROM orders JOIN invoices ON id = order_id")).toEqual([{ id: "x" }]);

  await standby.start();
  await expect.poll(() => post("x"), patience).toBe(202);
  await postgres.stop();
  await standby.query("SELECT pg_promote()");
  const accepted = await standby.query("SELECT id FROM outbox WHERE id IN ('before', 'x') ORDER BY id");
  expect(accepted).toEqual([{ id: "before" }, { id: "x" }]);
});

test("relays share one window and one limit, and probe with the new and the longest-waiting orders", async () => {
  const postgres = await startDatabase();
  vi.stubEnv("DATABASE_URL", postgres.url);
  const { saveOrder, takeDue } = await import("../../../examples/outbox/outbox.ts");
  const { pool } = await import("../../../examples/outbox/postgres.ts").finally(vi.unstubAllEnvs);
  onTestFinished(() => pool.end());
  for (const id of "abcdefg") {
    await saveOrder({ id, customer: "c", total: 1 });
  }
  const selection = { window: 5, limit: 2, intervalMs: 600_000 };
  const take = async (changes = {}) =>
    (await takeDue({ ...selection, ...changes }))
      .map(({ id }) => id)
      .sort()
      .join("");
  const waitAnInterval = () => postgres.query("UPDATE outbox SET sent_at = sent_at - 700000");

  expect([await take(), await take()]).toEqual(["ab", ""]);
  await waitAnInterval();
  expect(await take()).toBe("cd");
  await waitAnInterval();
  expect(await take()).toBe("ae");
  await waitAnInterval();
  expect(await take({ limit: 5, sentBefore: 0 })).toBe("");
  const concurrent = await Promise.all([1, 2, 3].map(() => take({ limit: 5 })));
  expect([...concurrent.join("")].sort().join("")).toBe("abcde");
});

test("from-sqlite.ts carries the stored SQLite tables over to tables with added columns, and can be repeated", async () => {
  const { postgres, env, expectStoredOrders } = await setUp();
  await addColumns(postgres);
  using folder = mkdtempDisposableSync(join(tmpdir(), "danube-outbox-"));
  cpSync("test/stored/databases/outbox-orders.db", join(folder.path, "orders.db"));
  cpSync("test/stored/databases/outbox-invoices.db", join(folder.path, "invoices.db"));
  for (let run = 0; run < 2; run++) {
    const script = startProgram([resolve("examples/outbox/from-sqlite.ts")], env, folder.path);
    expect(await script.ended, script.output).toEqual([0, null]);
  }
  expect(await postgres.query("SELECT * FROM invoices")).toHaveLength(2);
  await expectStoredOrders(["unconfirmed", "sent", "waiting", "a-nul"]);
});

test.for(["outbox.sql", "outbox-digests.sql"])("the programs continue with the migrated tables of %s", async (file) => {
  const { postgres, expectStoredOrders } = await setUp(`test/stored/databases/${file}`);
  const digests = () => postgres.query("SELECT id, to_json(orders) ->> 'digest' AS digest FROM orders ORDER BY id");
  const before = await digests();
  await postgres.query(addDigest);
  expect(await digests()).toEqual(before);
  await expectStoredOrders(["unconfirmed", "sent", "waiting"]);
});
