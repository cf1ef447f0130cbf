// Runs examples/outbox on a real PostgreSQL, and moves the data of its SQLite release there.

import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { codeWith } from "../../support/doc-blocks.ts";
import { startProgram } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";
import { startPostgres } from "../../support/postgres.ts";

const [current, released] = ["examples/outbox", "test/released/13e83896/outbox"];
const patience = { timeout: 90_000, interval: 200 };

async function startDatabase() {
  const postgres = await startPostgres();
  onTestFinished(async () => await postgres[Symbol.asyncDispose]());
  await postgres.query(readFileSync(`${current}/tables.sql`, "utf8"));
  return postgres;
}

async function setUp() {
  const [postgres, broker] = await Promise.all([startDatabase(), startBroker()]);
  onTestFinished(() => broker.close());
  const env = { DANUBE_URL: broker.urls.join(), DANUBE_ADMIN_URL: broker.adminUrl, DATABASE_URL: postgres.url };

  async function start(example: string, name: string, DATABASE_FILE?: string) {
    const PORT = String(await freePort());
    const program = startProgram([`${example}/${name}.ts`], { ...env, PORT, DATABASE_FILE });
    await program.prints({ deploy: "is ready", publisher: "accepting", consumer: "waiting" }[name] ?? "");
    const url = `http://127.0.0.1:${PORT}`;
    const post = async (id: string, fields: object = {}) =>
      (await fetch(url, { method: "POST", body: JSON.stringify({ id, customer: "c", total: 1, ...fields }) })).status;
    return Object.assign(program, { post, metrics: async () => (await fetch(`${url}/metrics`)).text() });
  }
  const invoices = async () =>
    (await postgres.query("SELECT order_id FROM invoices")).map(({ order_id }) => order_id).sort();
  return { postgres, env, start, invoices };
}

test("every order is billed through a restart and a read-only spell, and only bad ones fail", async () => {
  const { postgres, start, invoices } = await setUp();
  await start(current, "deploy");
  const publisher = await start(current, "publisher");
  const { post, metrics } = publisher;
  expect([await post("a"), await post("a"), await post("nul", { customer: "a\0" })]).toEqual([202, 202, 400]);
  expect(await post("refund", { total: -1 })).toBe(202);
  await expect.poll(metrics).toMatch(/^outbox_oldest_age_seconds [1-9]\d*\.\d+\noutbox_failed_orders 0\n$/);

  await postgres.stop();
  expect(await post("b")).toBe(503);
  await postgres.start();
  expect(await post("b")).toBe(202);

  await postgres.query("ALTER DATABASE postgres SET default_transaction_read_only = on");
  const consumer = await start(current, "consumer");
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

test("the SQLite release keeps working, and the steps of UPGRADING.md carry its tables over", async () => {
  const { postgres, env, start, invoices } = await setUp();
  // Inside the project, so that the script finds `pg`.
  mkdirSync(".test-results", { recursive: true });
  const folder = resolve(mkdtempSync(".test-results/outbox-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [ordersFile = "", invoicesFile = ""] = ["orders.db", "invoices.db"].map((file) => join(folder, file));
  cpSync("test/released/13e83896/stored/outbox-orders.db", ordersFile);
  cpSync("test/released/13e83896/stored/outbox-invoices.db", invoicesFile);
  writeFileSync(join(folder, "copy.ts"), codeWith("UPGRADING.md", "node:sqlite"));
  const copyTables = async () => {
    const script = startProgram(["copy.ts"], env, folder);
    expect(await script.ended, script.output).toEqual([0, null]);
  };

  await copyTables();
  const waiting = await postgres.query("SELECT id FROM outbox WHERE error IS NULL ORDER BY position");
  expect(waiting.map(({ id }) => id)).toEqual(["unconfirmed", "sent", "waiting", "a-nul"]);
  const order = { id: "waiting", customer: "Zoë 😀", total: String(0.1 + 0.2) };
  expect(await postgres.query("SELECT * FROM orders")).toEqual(expect.arrayContaining([order]));
  await postgres.query("TRUNCATE orders, outbox, invoices");

  await start(released, "deploy");
  const [oldPublisher, oldConsumer] = [
    await start(released, "publisher", ordersFile),
    await start(released, "consumer", invoicesFile),
  ];
  await expect.poll(oldPublisher.metrics, patience).toBe("outbox_oldest_age_seconds 0\noutbox_failed_orders 1\n");
  await oldConsumer.kill("SIGTERM");
  const late = Array.from({ length: 20 }, (_, i) => `late-${i}`);
  for (const id of late) {
    expect(await oldPublisher.post(id)).toBe(202);
  }
  await oldPublisher.kill("SIGTERM");
  using sqlite = new DatabaseSync(invoicesFile);
  expect(sqlite.prepare("SELECT * FROM invoices").all()).toHaveLength(5);

  await copyTables();
  await copyTables();
  await start(current, "deploy");
  const [publisher] = await Promise.all([start(current, "publisher"), start(current, "consumer")]);
  await expect.poll(publisher.metrics, patience).toBe("outbox_oldest_age_seconds 0\noutbox_failed_orders 1\n");
  expect(await invoices()).toEqual(["a-nul", "confirmed", "sent", "unconfirmed", "waiting", ...late].sort());
  expect(await publisher.post("confirmed")).toBe(202);
  expect(await postgres.query("SELECT id FROM outbox")).toEqual([{ id: "failed" }]);
});
