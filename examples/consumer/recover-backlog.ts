// Reads the messages that Danube 0.15 skipped when a subscription fell behind. The consumers can keep running.
// First read "Recover a skipped backlog" in docs/recovery.md. Then import `recoverBacklog` and pass it your handler.
// To print the messages: node examples/consumer/recover-backlog.ts TOPIC SUBSCRIPTION RUN [FROM [TO]]

import process from "node:process";
import { connect, type Danube, type Message, type SubscribeOptions } from "@danube-messaging/client";

export interface Backlog<T> extends Pick<SubscribeOptions<T>, "topic" | "schema"> {
  subscription: string;
  /** 1 for the subscription's first recovery, 2 for the next, and so on. Only a new number starts at the cursor. */
  run: number;
  /** The range of publish times to handle. Default: everything after the stored cursor, until now. */
  from?: Date | undefined;
  to?: Date | undefined;
}

/** The publish times that were read in a partition. Messages outside them were not recovered. */
export interface ReadRange {
  first: Date;
  last: Date;
}

const idleMs = 10_000;

/** Calls `handler` for each message in the range, and resolves with what it has read in each partition. */
export async function recoverBacklog<T = Uint8Array>(
  danube: Danube,
  { topic, schema, subscription, run, from = new Date(0), to = new Date() }: Backlog<T>,
  handler: (message: Message<T>) => unknown,
): Promise<Map<number, ReadRange>> {
  // Without a slash, this would consume the subscription itself.
  if (!Number.isInteger(run) || run < 1) throw new RangeError(`run must be a positive integer; received ${run}`);
  if (!(from <= to)) throw new RangeError(`from and to must be valid dates, in that order; received ${from} and ${to}`);

  // The broker stores one cursor for "billing" and "billing/". For the new name, it reads its log file from there.
  const name = subscription + "/".repeat(run);
  const reader = await danube.subscribe({ topic, schema, subscription: name, type: "exclusive", ack: "manual" });
  const firstMessages = new Map<number, Message<T>>();
  const ranges = new Map<number, ReadRange>();
  let idle = setTimeout(reader.stop, idleMs);
  try {
    for await (const message of reader) {
      const { id, partition = 0, publishedAt, ack } = message;
      if (publishedAt <= to) {
        clearTimeout(idle);
        if (publishedAt >= from) await handler(withoutAcks(message));
        idle = setTimeout(reader.stop, idleMs);
      }
      const first = firstMessages.get(partition) ?? message;
      firstMessages.set(partition, first);
      ranges.set(partition, { first: first.publishedAt, last: publishedAt });
      // Never acknowledge a partition's first message, even if it is redelivered: that would move the shared cursor.
      if (id !== first.id) ack();
    }
    return ranges;
  } finally {
    clearTimeout(idle);
    // Do not wait for the acknowledgements of the first messages.
    await reader.close({ timeoutMs: 0 });
  }
}

/** Keeps the handler from acknowledging the message itself. A nack ends the recovery, as an exception does. */
function withoutAcks<T>(message: Message<T>): Message<T> {
  const nack: Message["nack"] = (options) => {
    throw new Error(options?.reason ?? `the handler nacked message ${message.id}`);
  };
  return Object.defineProperties(message, { ack: { value: () => {} }, nack: { value: nack } });
}

if (import.meta.main) {
  const [topic, subscription, run, ...times] = process.argv.slice(2);
  if (!topic || !subscription || !run) throw new Error("usage: recover-backlog.ts TOPIC SUBSCRIPTION RUN [FROM [TO]]");
  const [from, to] = times.map((time) => new Date(time));
  const brokers = process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650";
  const danube = connect({ brokers, token: process.env["DANUBE_TOKEN"] || undefined });
  try {
    const backlog = { topic, subscription, run: Number(run), from, to };
    const ranges = await recoverBacklog(danube, backlog, ({ text }) => console.log(text()));
    for (const [partition, { first, last }] of ranges) {
      console.error(`partition ${partition}: read from ${first.toJSON()} to ${last.toJSON()}`);
    }
    if (ranges.size === 0)
      throw new Error(`no message was read: ${subscription} may have no stored cursor on ${topic}`);
  } finally {
    await danube.close();
  }
}
