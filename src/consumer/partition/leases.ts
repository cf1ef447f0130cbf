import { now } from "../../lib/time.ts";
import type { Delivery } from "../delivery.ts";
import type { LeaseResult } from "./extend-visibility.ts";

export const defaultAckTimeoutMs = 30_000;

/**
 * Extends the ack timeout of messages that take a long time to process. When the timeout expires, the broker redelivers
 * the message and counts a failure.
 *
 * A message has the timeout that the failure policy had at its delivery, and the policy can change at any time. It is
 * therefore read for each message that turns out to be slow, and for no other.
 */
export interface Leases {
  /** Called several times per second with the current stream's unacknowledged messages. Extends the leases that are due. */
  tick(unacked: readonly Delivery[]): void;
  onNewStream(): void;
  /** Whether the lease may have expired, in which case the broker may ignore an acknowledgement. */
  isExpired(delivery: Delivery): boolean;
}

export interface LeasesOptions {
  /** The broker's ack timeout as it was last read, or `undefined` if it is unknown. */
  ackTimeoutMs(): number | undefined;
  /** Updates `ackTimeoutMs`, if that is possible. Never rejects. */
  readAckTimeout(): Promise<unknown>;
  /** Extends a lease by `extensionMs`. Rejects on a transient failure, or if no response arrives within that time. */
  extend(delivery: Delivery, extensionMs: number): Promise<LeaseResult>;
  /** Called when the broker no longer tracks a message: it was acknowledged, dropped or revoked, or its topic moved. */
  onGone(delivery: Delivery): void;
}

/** The age at which a message is slow. It leaves the time to extend a lease of `shortestAckTimeoutMs`. */
const slowAfterMs = 500;
/** How long a slow message waits for the first reading of the timeout, before it is extended without one. */
const maxReadWaitMs = 200;
const shortestAckTimeoutMs = 1_000;
/**
 * Brokers add an extension to the current deadline, and reveal neither. If the timeout is unknown, extensions raise it
 * from the shortest one to each of these in turn. One large step would delay every takeover from a frozen consumer.
 */
const assuredTimeoutsMs = [5_000, 15_000, defaultAckTimeoutMs];
/**
 * The extension schedule, in fractions of the ack timeout. With a 30 s timeout, the first extension is requested after
 * 20 s, and further ones at intervals of 40 s, 80 s and then 120 s. Each extension lasts 10 s beyond the next request,
 * which leaves time for retries.
 */
const firstExtensionRatio = 2 / 3;
const maxIntervalRatio = 4;
const retryMarginRatio = 1 / 3;
/** Maximum number of concurrent extension requests. Up to 10,000 leases may become due at the same time. */
const maxConcurrentCalls = 64;
const initialRetryMs = 250;
const maxRetryMs = 2_000;

/** The period during which the broker waits for the acknowledgement of one delivery. */
interface Lease {
  /** The delivery time, which identifies the lease. A redelivery of the same message starts a new lease. */
  readonly deliveredAt: number;
  /** The time from the delivery for which the broker is sure to wait, without the extensions of the schedule. */
  timeoutMs: number;
  isTimeoutKnown: boolean;
  /** Assumes the default for an unknown timeout, because a lease that is wrongly taken for expired aborts a job. */
  expiresAt: number;
  extendAt: number;
  hasRequested: boolean;
  /** Number of extensions of the schedule. */
  extensions: number;
  retries: number;
}

export function createLeases({ ackTimeoutMs, readAckTimeout, extend, onGone }: LeasesOptions): Leases {
  /** Has no entries for the messages of a fast consumer. */
  const leases = new WeakMap<Delivery, Lease>();
  /** Per-stream state. `due` yields the messages that were due at the latest tick and still need an extension. */
  let stream: { unacked?: readonly Delivery[]; due?: Iterator<Delivery> } = {};
  let callsInFlight = 0;

  function leaseOf(delivery: Delivery): Lease | undefined {
    const lease = leases.get(delivery);
    return lease?.deliveredAt === delivery.deliveredAt ? lease : undefined;
  }

  /** One reading serves all messages that have arrived before it. */
  async function startLeases(deliveries: readonly Delivery[]): Promise<void> {
    const earlierMs = ackTimeoutMs();
    const started = deliveries.map((delivery) => {
      const lease = createLease(delivery.deliveredAt, earlierMs);
      if (earlierMs === undefined) {
        lease.extendAt = now() + maxReadWaitMs;
      }
      leases.set(delivery, lease);
      return lease;
    });
    await readAckTimeout();
    for (const lease of started.filter(({ hasRequested }) => !hasRequested)) {
      Object.assign(lease, createLease(lease.deliveredAt, ackTimeoutMs(), earlierMs));
    }
    findDueLeases();
  }

  function findDueLeases(): void {
    const currentTime = now();
    const isDue = (delivery: Delivery) => currentTime >= (leaseOf(delivery)?.extendAt ?? Number.POSITIVE_INFINITY);
    stream.due = (stream.unacked ?? []).filter(isDue).values();
    extendDueLeases();
  }

  function extendDueLeases(): void {
    while (callsInFlight < maxConcurrentCalls) {
      const delivery = stream.due?.next().value;
      if (!delivery) {
        return;
      }
      const lease = leaseOf(delivery);
      if (lease && !delivery.isHandled) {
        void requestExtension(delivery, lease);
      }
    }
  }

  async function requestExtension(delivery: Delivery, lease: Lease): Promise<void> {
    const requestedAt = now();
    const requestStream = stream;
    const { extensionMs, ...next } = planExtension(lease, requestedAt);
    lease.extendAt = Number.POSITIVE_INFINITY;
    lease.hasRequested = true;
    callsInFlight++;
    const response = await extend(delivery, extensionMs).catch(() => undefined);
    callsInFlight--;
    if (response === "extended") {
      // An expired lease stays expired.
      lease.expiresAt += requestedAt < lease.expiresAt ? extensionMs : 0;
      Object.assign(lease, next, { retries: 0 });
    } else if (response === "gone") {
      lease.expiresAt = requestedAt;
    } else if (!response) {
      lease.extendAt = now() + Math.min(initialRetryMs * 2 ** lease.retries++, maxRetryMs);
    }
    if (response === "gone" && requestStream === stream && delivery.deliveredAt === lease.deliveredAt) {
      onGone(delivery);
    }
    extendDueLeases();
  }

  return {
    tick(unacked) {
      const slowBefore = now() - Math.min(slowAfterMs, firstExtensionRatio * (ackTimeoutMs() ?? defaultAckTimeoutMs));
      stream.unacked = unacked;
      if (unacked.some((delivery) => delivery.deliveredAt <= slowBefore && !leaseOf(delivery))) {
        void startLeases(unacked.filter((delivery) => !leaseOf(delivery)));
      }
      findDueLeases();
    },
    onNewStream() {
      stream = {};
    },
    isExpired(delivery) {
      const expiresAt = leaseOf(delivery)?.expiresAt;
      return now() >= (expiresAt ?? delivery.deliveredAt + (ackTimeoutMs() ?? defaultAckTimeoutMs));
    },
  };
}

/** @param earlierMs The timeout of an earlier reading, which may still have applied at the delivery. */
function createLease(deliveredAt: number, latestMs: number | undefined, earlierMs?: number): Lease {
  const isTimeoutKnown = latestMs !== undefined;
  const timeoutMs = isTimeoutKnown ? Math.min(latestMs, earlierMs ?? latestMs) : shortestAckTimeoutMs;
  return {
    deliveredAt,
    timeoutMs,
    isTimeoutKnown,
    expiresAt: deliveredAt + (latestMs ?? defaultAckTimeoutMs),
    extendAt: deliveredAt + (isTimeoutKnown ? firstExtensionRatio * timeoutMs : slowAfterMs),
    hasRequested: false,
    extensions: 0,
    retries: 0,
  };
}

/** Returns the next extension, and the state of the lease once the broker has granted it. */
function planExtension(
  { deliveredAt, timeoutMs, isTimeoutKnown, extensions }: Lease,
  time: number,
): Pick<Lease, "timeoutMs" | "extendAt" | "extensions"> & { extensionMs: number } {
  const dueAt = (ms: number) => deliveredAt + firstExtensionRatio * ms;
  if (!isTimeoutKnown && timeoutMs < defaultAckTimeoutMs) {
    const assuredMs = assuredTimeoutsMs.find((ms) => dueAt(ms) > time) ?? defaultAckTimeoutMs;
    return { extensionMs: assuredMs - timeoutMs, timeoutMs: assuredMs, extendAt: dueAt(assuredMs), extensions };
  }
  const intervalMs = Math.min(2 * firstExtensionRatio * 2 ** extensions, maxIntervalRatio) * timeoutMs;
  const extensionMs = Math.ceil(intervalMs + retryMarginRatio * timeoutMs);
  return { extensionMs, timeoutMs, extendAt: time + intervalMs, extensions: extensions + 1 };
}
