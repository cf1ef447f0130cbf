// Sends each order in the outbox until the consumer's receipt arrives.

import process from "node:process";
import {
  type Danube,
  type DanubeError,
  json,
  type LazyProducer,
  lazyProducer,
  type Subscription,
} from "@danube-messaging/client";
import { orders, receipts, schema } from "./config.ts";
import { logError } from "./lifecycle.ts";
import { readEachPartition, repeat } from "./loops.ts";
import { markConfirmed, markFailed, takeDue } from "./outbox.ts";
import { unloadStalledPartitions } from "./stalls.ts";

/** The maximum number of orders that are sent and unconfirmed. */
const window = 100;
const resendAfterMs = 10_000;
/** Must be longer than your handler usually needs for one order. */
const silentAfterMs = 20_000;
/** One key in this many makes way for a random one. Otherwise, a partition that has failed would never be used again. */
const keyRenewalInterval = 10;
/** The key of a slower receipt is always kept, or orders would pile up on the slowest partition. */
const quickReceiptMs = 2_000;

/** The keys of the latest receipts. They lead through partitions that work, so the next orders reuse them. */
let goodKeys: string[] = [];
let quickReceipts = 0;
let lastReceiptAt = 0;
/** An unconfirmed order that was sent before this time, by the database's clock, counts as lost. */
let lostBefore = 0;

/** Resolves when `signal` aborts. No failure ends it, because the publisher must keep accepting orders. */
export async function relay(danube: Danube, signal: AbortSignal): Promise<void> {
  // Does not validate a row again. It can come from a newer release, whose orders this one's schema would reject.
  const stored = json(schema.subject as string, { register: false });
  // Without a count, an older release can still start after partitions have been added.
  const settings = { ...orders.producer, partitions: undefined };
  const producer = lazyProducer(danube, { ...settings, schema: stored, sendTimeoutMs: resendAfterMs });
  const name = process.env["CONSUMER_NAME"];
  const options = { ...receipts.consumers.outbox, name, signal };
  void unloadStalledPartitions(danube, signal);
  await Promise.all([
    repeat("sending orders", signal, () => sendOrders(producer)),
    readEachPartition(danube, receipts.producer.partitions, options, readReceipts),
  ]);
}

async function sendOrders(producer: LazyProducer<unknown>): Promise<void> {
  // Without any receipts, the orders take turns to probe the way, because more copies would pile up on the brokers.
  const isSilent = Date.now() - lastReceiptAt > silentAfterMs;
  const selection = isSilent ? { limit: 5 } : { limit: window, sentBefore: lostBefore };
  const due = await takeDue({ window, intervalMs: resendAfterMs, ...selection });
  for (const { id, payload, sends, sentAt } of due) {
    if (sends > 1) console.warn(`resending order ${id}`);
    const key = goodKeys.pop() ?? crypto.randomUUID();
    // No `deduplicationId`, or the consumer would discard a resend without sending its receipt again.
    producer
      .send(JSON.parse(payload), { key, attributes: { id, sentAt } })
      .catch((error) => onSendError(id, error))
      .catch((error) => logError("the outbox failed", error));
  }
}

async function onSendError(id: string, { code, message }: DanubeError): Promise<void> {
  console.warn(`order ${id} was not published: ${message}`);
  // SCHEMA_REJECTED is no fault of the row. It comes from the registry or the topic's settings, so the row waits.
  if (code === "MESSAGE_TOO_LARGE") await markFailed(id, message);
}

async function readReceipts(consumer: Subscription): Promise<void> {
  for await (const { key = "", attributes } of consumer) {
    const { id = "", sentAt, error } = attributes;
    if (error) console.error(`order ${id} failed: ${error}`);
    await (error ? markFailed(id, error) : markConfirmed(id));
    learnFromReceipt(key, Number(sentAt) || 0);
  }
}

function learnFromReceipt(key: string, sentAt: number): void {
  lastReceiptAt = Date.now();
  const tookMs = lastReceiptAt - sentAt;
  const isKeyDropped = tookMs < quickReceiptMs && ++quickReceipts % keyRenewalInterval === 0;
  if (!isKeyDropped) goodKeys = [...goodKeys, key].slice(-window);
  // An order is lost if this one has overtaken it by far. A mere timeout would flood slow consumers with copies.
  lostBefore = Math.max(lostBefore, sentAt - Math.max(resendAfterMs, tookMs));
}
