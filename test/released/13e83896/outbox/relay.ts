// Sends each order in the outbox until the consumer's receipt arrives.

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { type Danube, type DanubeError, type LazyProducer, lazyProducer } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { adminUrl, type Order, receiptSubscription, receiptTopic, schema, token, topic } from "./config.ts";
import { logError } from "./lifecycle.ts";
import { markConfirmed, markFailed, takeDue } from "./outbox.ts";

/** The number of unconfirmed orders. It must stay far below the 256 messages that Danube 0.17 and earlier keep. */
const window = 100;
const resendAfterMs = 10_000;
/** Must be longer than your handler usually needs for one order. */
const silentAfterMs = 20_000;
const admin = adminUrl ? connectAdmin({ url: adminUrl, token }) : undefined;

/** The keys of the latest receipts. They lead through partitions that work, so the next orders reuse them. */
let goodKeys: string[] = [];
let lastReceiptAt = 0;
/** An unconfirmed order that was sent before this time counts as lost. */
let lostBefore = 0;

/** Resolves when `signal` aborts. No failure ends it, because the publisher must keep accepting orders. */
export async function relay(danube: Danube, signal: AbortSignal): Promise<void> {
  const orders = lazyProducer(danube, { topic, schema, create: false, sendTimeoutMs: resendAfterMs });
  await Promise.all([repeat(() => sendOrders(orders), signal), repeat(() => readReceipts(danube, signal), signal)]);
}

async function sendOrders(orders: LazyProducer<Order>): Promise<void> {
  // Without any receipts, only a few orders probe the way, because more copies would pile up on the brokers.
  const isSilent = Date.now() - lastReceiptAt > silentAfterMs;
  const due = await (isSilent ? takeDue(5, Date.now() - resendAfterMs) : takeDue(window, lostBefore));
  for (const { id, payload, sends } of due) {
    if (sends > 1) console.warn(`resending order ${id}`);
    const key = goodKeys.pop() ?? crypto.randomUUID();
    // No `deduplicationId`, or the consumer would discard a resend without sending its receipt again.
    orders
      .send(JSON.parse(payload), { key, attributes: { id, sentAt: String(Date.now()) } })
      .catch((error) => onSendError(id, error))
      .catch((error) => logError("the outbox failed", error));
  }
}

async function onSendError(id: string, { code, message }: DanubeError): Promise<void> {
  console.warn(`order ${id} was not published: ${message}`);
  if (code === "MESSAGE_TOO_LARGE" || code === "SCHEMA_REJECTED") await markFailed(id, message);
}

async function readReceipts(danube: Danube, signal: AbortSignal): Promise<void> {
  const name = process.env["CONSUMER_NAME"];
  const receipts = await danube.subscribe({
    topic: receiptTopic,
    subscription: receiptSubscription,
    name,
    admin,
    signal,
  });
  try {
    for await (const { key = "", attributes } of receipts.messages({ signal })) {
      const { id = "", sentAt, error } = attributes;
      if (error) console.error(`order ${id} failed: ${error}`);
      await (error ? markFailed(id, error) : markConfirmed(id));
      learnFromReceipt(key, Number(sentAt) || 0);
    }
  } finally {
    await receipts.close({ timeoutMs: 5_000 });
  }
}

function learnFromReceipt(key: string, sentAt: number): void {
  goodKeys = [...goodKeys, key].slice(-window);
  lastReceiptAt = Date.now();
  // An order is lost if this one has overtaken it by far. A mere timeout would flood slow consumers with copies.
  lostBefore = Math.max(lostBefore, sentAt - Math.max(resendAfterMs, Date.now() - sentAt));
}

/** Runs `step` until `signal` aborts, with a longer pause after a failure. */
async function repeat(step: () => Promise<void>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await step();
      await sleep(50);
    } catch (error) {
      if (signal.aborted) return;
      logError("the relay failed, and tries again", error);
      await sleep(5_000);
    }
  }
}
