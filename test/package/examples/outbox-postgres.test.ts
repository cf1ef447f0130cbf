// Runs examples/outbox on a real PostgreSQL, and checks that it reads the stored tables.

import { cpSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { startProgram } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";
import { startPostgres } from "../../support/postgres.ts";

const patience = { timeout: 90_000, interval: 200 };

async function startDatabase(sqlFile = "examples/outbox/tables.sql") {
  const postgres = await startPostgres();
  onTestFinished(async () => await postgres[Symbol.asyncDispose]());
  await postgres.query(readFileSync(sqlFile, "utf8"));
  return postgres;
}

async function setUp(sqlFile?: string) {
  const [postgres, broker] = await Promise.all([startDatabase(sqlFile), startBroker()]);
  onTestFinished(() => broker.close());
  const env = { DANUBE_URL: broker.urls.join(), DANUBE_ADMIN_URL: broker.adminUrl, DATABASE_URL: postgres.url };

  async function start(name: string) {
    const PORT = String(await freePort());
    const program = startProgram([`examples/outbox/${name}.ts`], { ...env, PORT });
    await program.prints({ deploy: "is ready", publisher: "accepting", consumer: "waiting" }[name] ?? "");
    const url = `http://127.0.0.1:${PORT}`;
    const post = async (id: string, fields: object = {}) =>
      (await fetch(url, { method: "POST", body: JSON.stringify({ id, customer: "c", total: 1, ...fields }) })).status;
    return Object.assign(program, { post, metrics: async () => (await fetch(`${url}/metrics`)).text() });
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

  await postgres.query("ALTER DATABASE postgres SET default_transaction_read_only = on");
  const consumer = await start("consumer");
  await consumer.prints("read-only transaction");
  await postgres.query("BEGIN READ WRITE; ALTER DATABASE postgres RESET default_transaction_read_only; COMMIT");
  await postgres.stop();
  await postgres.start();

  await expect.poll(metrics, patience).toBe("outbox_oldest_age_seconds 0\noutbox_failed_orders 1\n");
  expect(await invoices()).toEqual(["a", "b"]);
  const failed = [{ id: "refund", error: expect.stringContaining("check constraint") }];
  expect(await postgres.query("SELECT id, error FROM outbox")).toEqual(failed);
  expect(await Promise.all([publisher.kill("SIGTERM"), consumer.kill("SIGTERM")])).toEqual([
    [0, null],
    [0, null],
  ]);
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

test("from-sqlite.ts carries the stored SQLite tables over, and can be repeated", async () => {
  const { postgres, env, expectStoredOrders } = await setUp();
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

test("the programs continue with the stored PostgreSQL tables", async () => {
  const { expectStoredOrders } = await setUp("test/stored/databases/outbox.sql");
  await expectStoredOrders(["unconfirmed", "sent", "waiting"]);
});
