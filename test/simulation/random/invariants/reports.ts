import { isAcknowledged, type ProcessRecord, type Send } from "../history.ts";
import { sampleMs } from "../monitor.ts";
import { isExclusive } from "../scenario.ts";
import { type Analysis, pausedMs, type ServiceHistory, seconds, type Violation } from "./analysis.ts";
import { completedAt } from "./delivery.ts";
import { warningsOf } from "./health.ts";

const reportWithinMs = 30_000;

/** Whether `health()` was not ready at some time between `from` and `to`. */
function isUnready({ samples }: ProcessRecord, from: number, to: number): boolean {
  return samples.some(({ at, ready }) => !ready && at >= from && at <= to + sampleMs);
}

/**
 * A publisher whose messages have been pending or timing out for 30 s, without any acknowledgement, is not ready and
 * has warned.
 */
export function* sendStallsAreReported({ history }: Analysis): Iterable<Violation> {
  for (const [process, sends] of Map.groupBy(history.sends, (send) => send.process)) {
    const acknowledgedAt = sends.filter(isAcknowledged).map(({ settledAt = 0 }) => settledAt);
    const unreported = sends.find(({ startedAt, settledAt = history.endedAt, error }) => {
      const lastAck = Math.max(0, ...acknowledgedAt.filter((at) => at < settledAt));
      const isWaiting = (other: Send) => (other.settledAt ?? settledAt) > lastAck && other.startedAt <= startedAt;
      const from = Math.max(lastAck, sends.find(isWaiting)?.startedAt ?? startedAt);
      const isStalled = error?.code === "TIMEOUT" || settledAt - Math.max(from, startedAt) >= reportWithinMs;
      const isLong = settledAt - from >= reportWithinMs && pausedMs(process, from, settledAt) === 0;
      const deadline = Math.max(from + reportWithinMs, Math.min(settledAt, startedAt + reportWithinMs));
      const hasWarned = warningsOf(process).some(({ at }) => at >= from && at <= deadline);
      return isStalled && isLong && !(hasWarned && isUnready(process, from, deadline));
    });
    if (unreported) {
      const message = `${process.name} was ready or silent, with no acknowledgement until ${seconds(unreported.settledAt)}`;
      yield { kind: "send stall not reported", process, send: unreported, message };
    }
  }
}

/** A process whose subscription has been cut off from its broker for 30 s is not ready. */
export function* consumerStallsAreReported({ history }: Analysis): Iterable<Violation> {
  for (const process of history.processes) {
    let from: number | undefined;
    let previousAt = 0;
    for (const { at, isCutOff, ready } of process.samples) {
      // A gap between samples is a pause of the process.
      from = isCutOff && ready ? (at - previousAt > sampleMs + 1 ? at : (from ?? at)) : undefined;
      previousAt = at;
      if (from !== undefined && at - from >= reportWithinMs) {
        const message = `${process.name} was cut off from its broker since ${seconds(from)}, and stayed ready`;
        yield { kind: "consumer stall not reported", process, subscription: process.subscription, message };
        break;
      }
    }
  }
}

/** A lasting stall from a broker bug is reported by a consumer that was running when the stall began. */
export function* bugStallsAreReported(analysis: Analysis): Iterable<Violation> {
  const { history, services } = analysis;
  for (const { bug, topic, subscription, from, to } of history.bugStalls) {
    const service = services.find((one) => one.subscription === subscription);
    const isDetectable = bug === "cursor-is-stored-late" || bug === "lag-stops-subscription";
    if (!service || !isDetectable || to + sampleMs < history.endedAt) {
      continue;
    }
    // Only a consumer that has received messages can compare the new log with the old one.
    const witnesses = service.processes.filter(
      (process) => (process.stoppedAt ?? to) >= to && hasHandledBefore(analysis, service, process, topic, from),
    );
    const isReported = service.processes.some((process) =>
      process.samples.some(({ at, reasons }) => at >= from && reasons.length > 0 && !/standby/.test(reasons.join())),
    );
    if (witnesses.length > 0 && !isReported) {
      const message = `${bug} has stalled ${subscription} on ${topic} since ${seconds(from)}`;
      yield { kind: "bug stall not reported", subscription, message };
    }
  }
}

/** Exclusive and failover consumers report gaps in the offsets, and every repair reports a lost backlog. */
export function* lossesAreReported(analysis: Analysis): Iterable<Violation> {
  const { history, services, sendsById } = analysis;
  for (const { cause, topic, subscription, ids, at } of history.losses) {
    const service = services.find((one) => one.subscription === subscription);
    if (!service) {
      continue;
    }
    const lost = [...ids]
      .map((id) => sendsById.get(id) as Send)
      .filter((send) => send.expiresAt === undefined && completedAt(analysis, service, send) === undefined);
    const isGap =
      cause === "lag-is-lost" &&
      isExclusive(service.spec) &&
      service.processes.length === 1 &&
      hasHandledBefore(analysis, service, service.processes[0] as ProcessRecord, topic, at, 11);
    const isReported = service.processes
      .flatMap(warningsOf)
      .some(({ code, at: warnedAt }) => warnedAt >= at && (code === "MESSAGES_MISSED" || code === "BACKLOG_SUSPECT"));
    if (lost.length > 0 && (isGap || cause === "deletion") && !isReported) {
      const message = `${subscription} lost ${lost.length} message(s) of ${topic} to ${cause} at ${seconds(at)}`;
      yield { kind: "loss not reported", subscription, message };
    }
  }
}

function hasHandledBefore(
  { storedById }: Analysis,
  { attempts }: ServiceHistory,
  process: ProcessRecord,
  topic: string,
  time: number,
  atLeast = 1,
): boolean {
  const handled = attempts.filter(
    (one) => one.process === process && one.startedAt < time && storedById.get(one.id)?.[0]?.topic === topic,
  );
  return new Set(handled.map(({ id }) => id)).size >= atLeast;
}
