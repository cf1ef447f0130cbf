import { now } from "../../lib/time.ts";
import type { Delivery } from "../delivery.ts";
import type { LeaseResult } from "./extend-visibility.ts";

export const defaultAckTimeoutMs = 30_000;

/**
 * Extends the ack timeout of messages that take a long time to process. When the timeout expires, the broker redelivers
 * the message and counts a failure.
 */
export interface Leases {
  /** Called several times per second with the current stream's unacknowledged messages. Extends the leases that are due. */
  tick(unacked: readonly Delivery[]): void;
  onNewStream(): void;
  /** Whether the lease may have expired, in which case the broker may ignore an acknowledgement. */
  isExpired(delivery: Delivery): boolean;
}

export interface LeasesOptions {
  /** The broker's ack timeout, measured from each delivery. */
  ackTimeoutMs: number;
  /** Extends a lease by `extensionMs`. Rejects on a transient failure, or if no response arrives within that time. */
  extend(delivery: Delivery, extensionMs: number): Promise<LeaseResult>;
  /** Called when the broker no longer tracks a message: it was acknowledged, dropped or revoked, or its topic moved. */
  onGone(delivery: Delivery): void;
}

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
  expiresAt: number;
  extendAt: number;
  extensions: number;
  retries: number;
}

export function createLeases({ ackTimeoutMs, extend, onGone }: LeasesOptions): Leases {
  const leases = new WeakMap<Delivery, Lease>();
  /** Per-stream state. `due` yields the messages that were due at the latest tick and still need an extension. */
  let stream: { due?: Iterator<Delivery> } = {};
  let callsInFlight = 0;

  function leaseOf(delivery: Delivery): Lease {
    const { deliveredAt } = delivery;
    const existing = leases.get(delivery);
    const expiresAt = deliveredAt + ackTimeoutMs;
    const extendAt = deliveredAt + firstExtensionRatio * ackTimeoutMs;
    return existing?.deliveredAt === deliveredAt
      ? existing
      : { deliveredAt, expiresAt, extendAt, extensions: 0, retries: 0 };
  }

  function extendDueLeases(): void {
    while (callsInFlight < maxConcurrentCalls) {
      const delivery = stream.due?.next().value;
      if (!delivery) {
        return;
      }
      void requestExtension(delivery);
    }
  }

  async function requestExtension(delivery: Delivery): Promise<void> {
    const requestedAt = now();
    const lease = leaseOf(delivery);
    const requestStream = stream;
    const intervalMs = Math.min(2 * firstExtensionRatio * 2 ** lease.extensions, maxIntervalRatio) * ackTimeoutMs;
    const extensionMs = Math.ceil(intervalMs + retryMarginRatio * ackTimeoutMs);
    leases.set(delivery, lease);
    lease.extendAt = Number.POSITIVE_INFINITY;
    callsInFlight++;
    const response = await extend(delivery, extensionMs).catch(() => undefined);
    callsInFlight--;
    if (response === "extended") {
      // The extension counts at least from the time of the request. An expired lease stays expired.
      if (requestedAt < lease.expiresAt) {
        lease.expiresAt = Math.max(lease.expiresAt, requestedAt + extensionMs);
      }
      lease.extendAt = requestedAt + intervalMs;
      lease.extensions++;
      lease.retries = 0;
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
      const currentTime = now();
      stream.due = unacked.filter((delivery) => currentTime >= leaseOf(delivery).extendAt).values();
      extendDueLeases();
    },
    onNewStream() {
      stream = {};
    },
    isExpired: (delivery) =>
      now() - delivery.deliveredAt >= firstExtensionRatio * ackTimeoutMs && now() >= leaseOf(delivery).expiresAt,
  };
}
