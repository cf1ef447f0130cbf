import { isAcknowledged, type Send } from "../history.ts";
import { parseId } from "../messages.ts";
import { type Analysis, seconds, slackMs, type Violation } from "./analysis.ts";

const toleranceMs = 50;
/** Covers one hung call, the longest backoff, a registration and the failover hold. */
const recoveryLimitMs = 20_000;

export function* sendsSettleInTime({ history }: Analysis): Iterable<Violation> {
  for (const send of history.sends) {
    const { id, process, spec, sentAt, settledAt = Number.POSITIVE_INFINITY } = send;
    const limitMs = 1_000 * spec.timeoutS + slackMs(process, sentAt ?? 0, settledAt);
    if (sentAt !== undefined && settledAt - sentAt > limitMs) {
      yield { kind: "send settled late", send, message: `${id} settled after ${seconds(settledAt - sentAt)}` };
    }
  }
}

export function* outcomesAreTrue({ history, storedById, hasFaults }: Analysis): Iterable<Violation> {
  for (const send of history.sends) {
    const { id, error, spec, sentAt } = send;
    const copies = storedById.get(id)?.length ?? 0;
    const outcome = sentAt === undefined ? "not-sent" : (error?.outcome ?? (error ? "missing" : "acknowledged"));
    const isAccurate =
      outcome === "acknowledged" ? copies > 0 : outcome === "unknown" || (outcome !== "missing" && !copies);
    if (!isAccurate) {
      yield { kind: "wrong outcome", send, message: `${id} has the outcome ${outcome}, and ${copies} stored copies` };
    }
    if (copies > 1 && (spec.resend === "never" || !hasFaults)) {
      yield { kind: "duplicate publish", send, message: `${id} was stored ${copies} times` };
    }
  }
}

/** Sends succeed in a healthy application, and again once the faults have ended. */
export function* sendsSucceed(analysis: Analysis): Iterable<Violation> {
  const { history, isHealthy } = analysis;
  for (const send of history.sends) {
    const { id, error, startedAt, settledAt = 0 } = send;
    const dueAt = send.spec.isSteady ? history.eventsEndedAt + recoveryLimitMs : history.quietAt;
    if (error && (isHealthy || startedAt >= dueAt)) {
      yield {
        kind: isHealthy ? "healthy send failed" : "sends did not resume",
        send,
        message: `${id} failed at ${seconds(settledAt)}: ${error.message}`,
        exception: revealedDroppedConnection(send) ? "an at-most-once send fails on a dropped connection" : undefined,
      };
    }
  }
}

/** Whether a send that must not be retried was in flight when the client noticed an earlier, silent drop. */
function revealedDroppedConnection({ spec, error, process, startedAt, settledAt = 0 }: Send): boolean {
  return (
    spec.resend === "never" &&
    error?.outcome === "unknown" &&
    process.linkDroppedAt !== undefined &&
    process.events.some(({ type, at }) => type === "disconnected" && at >= startedAt && at <= settledAt)
  );
}

/** A transient failure ends a send only at its deadline. */
export function* sendsAreRetried({ history }: Analysis): Iterable<Violation> {
  for (const send of history.sends) {
    const { id, error, spec, sentAt, settledAt = 0 } = send;
    const isAtMostOnce = spec.resend === "never" && error?.outcome === "unknown";
    // A lazy producer's creation has its own timeout, and may have started before the send.
    const isCreationTimeout = spec.lifetime === "lazy" && /^createProducer .* timed out/.test(error?.message ?? "");
    const isEarly = sentAt !== undefined && settledAt - sentAt < 1_000 * spec.timeoutS - toleranceMs;
    if (error && isEarly && !isAtMostOnce && !isCreationTimeout) {
      const message = `${id} failed after only ${seconds(settledAt - sentAt)}: ${error.message}`;
      yield { kind: `send gave up with ${error.code}`, send, message };
    }
  }
}

/** The first copies of a producer's acknowledged messages are stored in the order of the `send` calls. */
export function* publishOrderHolds({ history, sendsById }: Analysis): Iterable<Violation> {
  const latest = new Map<string, Send>();
  const seen = new Set<string>();
  for (const { id, topic } of history.stored) {
    const send = sendsById.get(id) as Send;
    const { order, lifetime } = send.spec;
    if (seen.has(id) || !isAcknowledged(send) || order === "none" || lifetime === "per-message") {
      continue;
    }
    seen.add(id);
    const stream = `${parseId(id).publisher} ${topic} ${order === "key" ? send.key : ""}`;
    const previous = latest.get(stream);
    if (previous && history.sends.indexOf(previous) > history.sends.indexOf(send)) {
      yield { kind: "publish order", send, message: `${id} was stored after ${previous.id}` };
    }
    latest.set(stream, send);
  }
}

/** Messages with the same key go to the same partition, for as long as the topic does not grow. */
export function* keysKeepTheirPartition({ history, sendsById }: Analysis): Iterable<Violation> {
  const partitions = new Map<string, string>();
  for (const { id, topic } of history.stored) {
    const send = sendsById.get(id) as Send;
    if (send.key !== undefined && history.growths.every(({ from }) => (send.settledAt ?? from) < from)) {
      const expectedPartition = partitions.get(send.key) ?? topic;
      partitions.set(send.key, expectedPartition);
      if (topic !== expectedPartition) {
        yield {
          kind: "key changed partition",
          send,
          message: `${id} went to ${topic} instead of ${expectedPartition}`,
        };
      }
    }
  }
}
