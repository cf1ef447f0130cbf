// The settings that the deployment job, the publisher and the consumer share.

import { readFile } from "node:fs/promises";
import process from "node:process";
import { defineTopic, json, type Schema, type TokenSource, type TopicDefinition } from "@danube-messaging/client";
import { z } from "zod";

const { DANUBE_URL = "http://127.0.0.1:6650", DANUBE_TOKEN_FILE } = process.env;

export const brokers: string = DANUBE_URL;
/** The client calls this again when a broker rejects the token, so a renewed file needs no restart. */
export const token: TokenSource | undefined = DANUBE_TOKEN_FILE ? () => readFile(DANUBE_TOKEN_FILE, "utf8") : undefined;

export const topic = "/store/orders";
export const subscription = "billing";

/** What consumers receive, after the transforms and defaults of the schema. */
export type Order = { id: string; customer: string; total: number };
export const Order: z.ZodType<Order> = z.object({
  id: z.string().regex(/^[\w-]{1,64}$/),
  customer: z.string().min(1),
  total: z.number(),
});
/** Only the deployment job registers it, so that no replica can bypass its check. */
export const schema: Schema<unknown, Order> = json("store-orders-value", { schema: Order, register: false });

/** Only the deployment job creates the topic, so that no replica can recreate it without its subscriptions. */
export const orders: TopicDefinition<unknown, Order, typeof subscription> = defineTopic({
  topic,
  schema,
  partitions: 3,
  // Orders are independent of each other, so any replica may bill any of them.
  subscriptions: [{ name: subscription, type: "shared" }],
  create: false,
});
