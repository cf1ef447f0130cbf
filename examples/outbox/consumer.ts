// Stores one invoice per order, and confirms it with a receipt. Run as many replicas as you need.

import { createServer } from "node:http";
import process from "node:process";
import { connect, lazyProducer, type Message } from "@danube-messaging/client";
import { brokers, type Order, orders, receipts, subscription, token } from "./config.ts";
import { checkDatabase, isDatabaseDown, saveInvoice } from "./database.ts";
import { logEvent, respondToProbe, runService, waitForDatabase } from "./lifecycle.ts";
import { readEachPartition } from "./loops.ts";
import { unloadStalledPartitions } from "./stalls.ts";

const { PORT = 8081, CONSUMER_NAME: name } = process.env;
const danube = connect({ brokers, token, sendTimeoutMs: 10_000, onEvent: logEvent });
/** The signal of each order that is being billed. */
const running = new Map<string, AbortSignal>();

// Unlike `createProducer`, this does not wait for a broken partition. Without a count, it accepts a topic that has grown.
const receiptProducer = lazyProducer(danube, { ...receipts.producer, partitions: undefined });

createServer((request, response) => {
  if (request.url === "/live") return respondToProbe(danube, request, response);
  response.writeHead(isReady() ? 200 : 503).end(danube.health().reasons.join("\n"));
}).listen(Number(PORT));

// Not awaited, because PM2 can load this file with require().
void runService(danube, async (stopping) => {
  // Until then, this replica is not ready, and takes no orders from those that work.
  await waitForDatabase(checkDatabase, stopping);
  void receiptProducer.ready();
  void unloadStalledPartitions(danube, stopping);
  const options = { ...orders.consumers[subscription], name, deadLetter, signal: stopping };
  await readEachPartition(danube, orders.producer.partitions, options, (consumer, partition) => {
    console.log(`waiting for orders on partition ${partition}`);
    // Three per partition, so 21 share the pool's 10 connections. Many more would time out while they wait for one.
    return consumer.run(bill, { concurrency: 3, handlerTimeoutMs: 30_000, retries: retryDelayMs });
  });
});

/** Whether it reads a partition, and may send receipts. `health()` needs every partition, so one would fail a rollout. */
function isReady(): boolean {
  void receiptProducer.ready();
  const { producers, subscriptions } = danube.status();
  const isReading = subscriptions.some(({ partitions }) => partitions.some(({ state }) => state === "attached"));
  return isReading && producers.length > 0;
}

async function bill(message: Message<Order>, { signal }: { signal: AbortSignal }): Promise<void> {
  const { id } = message.payload;
  // The copies of a slow order would take every handler. Skipping is safe: without a receipt, the relay sends another.
  if (running.get(id)?.aborted === false) return;
  running.set(id, signal);
  await saveInvoice(message.payload, signal).finally(() => running.delete(id));
  sendReceipt(message);
}

/** The outbox keeps a failed order, with this error. An order from elsewhere has no row, so it stays on the broker. */
function deadLetter(message: Message<Order>, error: unknown): void {
  if (!message.attributes["id"]) throw error;
  if (isDatabaseDown(error)) return; // without a receipt, the relay sends the order again
  sendReceipt(message, { error: String(error).slice(0, 500).toWellFormed() || "no reason" });
}

/** Returns the order's key and attributes. Does not wait: if the receipt is lost, the relay resends the order. */
function sendReceipt({ key, attributes: { id = "", sentAt = "" } }: Message<Order>, failure?: { error: string }): void {
  receiptProducer
    .send("", { key, attributes: { id, sentAt, ...failure } })
    .catch(({ message }) => console.warn(`the receipt of order ${id} was not published: ${message}`));
}

/** Makes three attempts. With endless ones, the copies of a single order could take every handler. */
function retryDelayMs(error: unknown, attempt: number): number | false {
  return attempt < 3 && (isDatabaseDown(error) ? 5_000 : 100);
}
