import { now } from "../../lib/time.ts";
import type { LeaseAnswer } from "../../protocol/extend-visibility.ts";
import type { Delivery } from "../delivery.ts";

/**
 * Keeps messages that take long. A broker waits for an acknowledgement (30 s, unless it is told otherwise), and then delivers the message again, which counts as a
 * failure. From 0.17 on it waits longer if it is asked to, message by message. Whether it does is found out by the first answer, and holds for one stream:
 * an upgrade or a proxy may put another broker behind a URL.
 */
export interface Leases {
  /**
   * Called several times a second, with the messages that came on the stream and that the broker waits for. Asks for more time where it is due. Gives
   * whether that of one is nearly over and cannot be extended.
   */
  tick(open: readonly Delivery[]): boolean;
  nextStream(): void;
  /** Whether the broker may have given up waiting, so that an acknowledgement may not count. */
  isOver(delivery: Delivery): boolean;
}

export interface LeasesOptions {
  /** How long the broker waits after a delivery. */
  ackTimeoutMs: number;
  /** Asks the broker to wait for so much longer. Rejects when it has not answered within `timeoutMs`, or may answer otherwise the next time. */
  extend(delivery: Delivery, extensionMs: number, timeoutMs: number): Promise<LeaseAnswer>;
  /** The broker does not wait for this message any more: it was acknowledged, given up or taken back, or the topic has moved. */
  onGone(delivery: Delivery): void;
}

/**
 * In parts of the time that a broker waits after a delivery. With 30 s: it is asked when a message has been open for 20 s, and then after 40 s, 80 s and
 * every 120 s. An extension lasts 10 s longer than until the next question, which leaves time for repetitions. Nothing was achieved when 5 s are left.
 */
const firstAfter = 2 / 3;
const longestInterval = 4;
const spare = 1 / 3;
const atLast = 1 / 6;
/** So many questions are under way at once: a subscription may have 10,000 messages open, which came together. */
const maxCalls = 64;
const firstRetryMs = 250;
const lastRetryMs = 2_000;

/** The time for which the broker waits for one delivery. */
interface Lease {
  /** Of the delivery: the next one of the same message begins anew. */
  readonly sentAt: number;
  endsAt: number;
  askAt: number;
  extensions: number;
  retries: number;
  isGone: boolean;
}

export function createLeases({ ackTimeoutMs, extend, onGone }: LeasesOptions): Leases {
  const leases = new WeakMap<Delivery, Lease>();
  /** `due`: the messages whose turn has not come, as the latest tick found them. */
  let stream: { isSupported?: boolean; firstAskedAt?: number; due?: Iterator<Delivery> } = {};
  let calls = 0;

  function leaseOf(delivery: Delivery): Lease {
    const { sentAt } = delivery;
    const known = leases.get(delivery);
    const endsAt = sentAt + ackTimeoutMs;
    const askAt = sentAt + firstAfter * ackTimeoutMs;
    return known?.sentAt === sentAt ? known : { sentAt, endsAt, askAt, extensions: 0, retries: 0, isGone: false };
  }

  function askNext(): void {
    // One is enough to learn whether there is any use in it.
    while (stream.isSupported !== false && calls < (stream.isSupported ? maxCalls : 1)) {
      const delivery = stream.due?.next().value;
      if (!delivery) {
        return;
      }
      void ask(delivery);
    }
  }

  async function ask(delivery: Delivery): Promise<void> {
    const at = now();
    const lease = leaseOf(delivery);
    const askedOn = stream;
    const intervalMs = Math.min(2 * firstAfter * 2 ** lease.extensions, longestInterval) * ackTimeoutMs;
    const extensionMs = Math.ceil(intervalMs + spare * ackTimeoutMs);
    leases.set(delivery, lease);
    lease.askAt = Number.POSITIVE_INFINITY;
    stream.firstAskedAt ??= at;
    calls++;
    const answer = await extend(delivery, extensionMs, Math.ceil((spare * ackTimeoutMs) / 3)).catch(() => undefined);
    calls--;
    if (answer === "extended") {
      // Brokers of 0.17 add it to what was left. If later ones count from now on, it ends here. A lease that was over stays so.
      if (at < lease.endsAt) {
        lease.endsAt = Math.max(lease.endsAt, at + extensionMs);
      }
      lease.askAt = at + intervalMs;
      lease.extensions++;
      lease.retries = 0;
    } else if (answer === "gone") {
      lease.endsAt = at;
      lease.isGone = true;
    } else {
      lease.askAt = now() + Math.min(firstRetryMs * 2 ** lease.retries++, lastRetryMs);
    }
    if (answer) {
      askedOn.isSupported = answer !== "unsupported";
    }
    if (answer === "gone" && askedOn === stream && delivery.sentAt === lease.sentAt) {
      onGone(delivery);
    }
    askNext();
  }

  return {
    tick(open) {
      const at = now();
      const isExpiring = open.map(leaseOf).some(
        // If its time is over, a broker that extends messages is about to deliver it again.
        ({ endsAt, isGone }) => endsAt - at <= atLast * ackTimeoutMs && !isGone && (!stream.isSupported || endsAt > at),
      );
      stream.due = open.filter((delivery) => at >= leaseOf(delivery).askAt).values();
      askNext();
      // After a pause of the whole process, the first answer may be on its way.
      const { isSupported, firstAskedAt = at } = stream;
      return isExpiring && (isSupported !== undefined || at - firstAskedAt >= atLast * ackTimeoutMs);
    },
    nextStream() {
      stream = {};
    },
    isOver: (delivery) => now() - delivery.sentAt >= firstAfter * ackTimeoutMs && now() >= leaseOf(delivery).endsAt,
  };
}
