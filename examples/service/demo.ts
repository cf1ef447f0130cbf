// Runs the whole service on an embedded broker, replaces the consumer under traffic, and counts the invoices.
// Run it with: npm run service

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { startBroker } from "@danube-messaging/client/testing";
import { subscription, topic } from "./config.ts";

const { PORT = "8080" } = process.env;
const orderCount = 200;
const folder = mkdtempSync(join(tmpdir(), "danube-service-"));
const broker = await startBroker({ tokens: ["demo-token"] });
const env = {
  ...process.env,
  DANUBE_URL: broker.urls.join(),
  DANUBE_TOKEN_FILE: join(folder, "token"),
  DATABASE_FILE: join(folder, "invoices.db"),
};
writeFileSync(env.DANUBE_TOKEN_FILE, "demo-token\n");

await start("deploy.ts");
const publisher = await start("publisher.ts", PORT);
const oldConsumer = await start("consumer.ts");
const traffic = postOrders();
const newConsumer = await start("consumer.ts");
await Promise.all([stop(oldConsumer), traffic]);
await broker.acknowledged(topic, subscription);
await Promise.all([stop(publisher), stop(newConsumer)]);
await broker.close();

const database = new DatabaseSync(env.DATABASE_FILE);
const invoices = database.prepare("SELECT order_id FROM invoices").all();
database.close();
rmSync(folder, { recursive: true });
console.log(`${orderCount} orders, ${invoices.length} invoices`);
assert.equal(invoices.length, orderCount);

/** Resolves when the program has printed that it is ready. */
async function start(file: string, port = "0"): Promise<ChildProcess> {
  const child = spawn(process.execPath, [fileURLToPath(new URL(file, import.meta.url))], {
    env: { ...env, PORT: port },
    stdio: ["ignore", "pipe", "inherit"],
  });
  process.on("exit", () => child.kill());
  child.on("exit", (code) => assert(!code, `${file} failed`));
  const [line] = await once(child.stdout, "data");
  process.stdout.write(`${file}: ${line}`);
  return child;
}

async function stop(child: ChildProcess): Promise<void> {
  child.kill("SIGTERM");
  await once(child, "exit");
}

async function postOrders(): Promise<void> {
  for (let i = 0; i < orderCount; i++) {
    const body = JSON.stringify({ id: `o-${i}`, customer: `customer-${i % 20}`, total: i });
    const { status } = await fetch(`http://127.0.0.1:${PORT}/orders`, { method: "POST", body });
    assert.equal(status, 202);
  }
}
