// Stores one invoice per order, and sends a receipt for every copy of it. Run as many replicas as you need.

import { createServer } from "node:http";
import process from "node:process";
import { connect, type Message } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { adminUrl, brokers, type Order, receiptTopic, schema, subscription, token, topic } from "./config.ts";
import { isDatabaseDown, saveInvoice } from "./database.ts";
import { logEvent, respondToProbe, runService } from "./lifecycle.ts";

const { PORT = 8081, CONSUMER_NAME: name } = process.env;
const danube = connect({ brokers, token, sendTimeoutMs: 10_000, onEvent: logEvent });
// In a cluster of Danube 0.16 or earlier, this repairs a subscription that stalls after its topic has moved.
const admin = adminUrl ? connectAdmin({ url: adminUrl, token }) : undefined;

createServer((request, response) => respondToProbe(danube, request, response)).listen(Number(PORT));

// Not awaited, because PM2 can load this file with require().
void runService(danube, async (stopping) => {
  const receipts = await danube.createProducer({ topic: receiptTopic, create: false, signal: stopping });
  const orders = await danube.subscribe({ topic, subscription, name, schema, deadLetter, admin, signal: stopping });
  stopping.addEventListener("abort", () => orders.stop({ timeoutMs: 20_000 }));
  console.log("waiting for orders");
  await orders.run(bill, { concurrency: 8, handlerTimeoutMs: 30_000, retries: retryDelayMs });

  async function bill(message: Message<Order>, { signal }: { signal: AbortSignal }): Promise<void> {
    await saveInvoice(message.payload, signal);
    sendReceipt(message);
  }

  /** The outbox keeps a failed order, with this error. An order from elsewhere has no row, so it stays on the broker. */
  function deadLetter(message: Message<Order>, error: unknown): void {
    if (!message.attributes["id"]) throw error;
    sendReceipt(message, { error: String(error).slice(0, 500).toWellFormed() || "no reason" });
  }

  /** Returns the order's key and attributes. Does not wait: if the receipt is lost, the relay resends the order. */
  function sendReceipt(
    { key, attributes: { id = "", sentAt = "" } }: Message<Order>,
    failure?: { error: string },
  ): void {
    receipts
      .send("", { key, attributes: { id, sentAt, ...failure } })
      .catch(({ message }) => console.warn(`the receipt of order ${id} was not published: ${message}`));
  }
});

/** Waits for as long as the database is down. Any other failure is reported after its third attempt. */
function retryDelayMs(error: unknown, attempt: number): number | false {
  if (isDatabaseDown(error)) {
    return 5_000;
  }
  return attempt < 3 ? 100 : false;
}
