import { epochMs } from "../../harness/clock.ts";
import type { Warning } from "../../harness/process.ts";
import { isAcknowledged, type ProcessRecord, type Send, type StallRecord } from "../history.ts";
import { sampleMs } from "../monitor.ts";
import { type Analysis, pausedMs, type ServiceHistory, seconds, type Violation } from "./analysis.ts";
import { completedAt } from "./delivery.ts";
import { warningsOf } from "./health.ts";

const reportWithinMs = 30_000;

/** Whether `health()` was not ready at some time between `from` and `to`. */
function isUnready({ samples }: ProcessRecord, from: number, to: number): boolean {
  return samples.some(({ at, ready }) => !ready && at >= from && at <= to + sampleMs);
}

export function hasWaitingSends({ history }: Analysis): boolean {
  return history.sends.some(
    ({ startedAt, settledAt = history.endedAt, error }) =>
      error?.code === "TIMEOUT" || settledAt - startedAt >= reportWithinMs,
  );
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
      const waitingSince = sends.find(isWaiting)?.startedAt ?? startedAt;
      const from = Math.max(lastAck, waitingSince);
      const isStalled = error?.code === "TIMEOUT" || settledAt - Math.max(from, startedAt) >= reportWithinMs;
      const isLong = settledAt - from >= reportWithinMs && pausedMs(process, from, settledAt) === 0;
      const deadline = Math.max(from + reportWithinMs, Math.min(settledAt, startedAt + reportWithinMs));
      // One partition can stall, and be reported, while the others still acknowledge messages.
      const hasLasted = (since: number) => !process.samples.some(({ at, ready }) => ready && at > since && at < from);
      const hasWarned = warningsOf(process).some(
        ({ code, at }) => at <= deadline && (at >= from || (code === "SEND_STALLED" && hasLasted(at))),
      );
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

export function hasDetectableStall({ history, services }: Analysis): boolean {
  return (
    services.length > 0 &&
    history.bugStalls.some(({ bug, to }) => bug === "cursor-is-stored-late" && to + sampleMs >= history.endedAt)
  );
}

/** A lasting stall from a broker bug is reported by a consumer that was running when the stall began. */
export function* bugStallsAreReported(analysis: Analysis): Iterable<Violation> {
  const { history, services } = analysis;
  for (const { bug, topic, subscription, from, to } of history.bugStalls) {
    const service = services.find((entry) => entry.subscription === subscription);
    if (!service || bug !== "cursor-is-stored-late" || to + sampleMs < history.endedAt) {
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

/** Long enough to reconnect, and for two queries of a consumer that was idle before. */
const hiddenLogReportMs = 100_000;

function lastingHiddenLogs({ history }: Analysis): StallRecord[] {
  return history.bugStalls.filter(
    ({ bug, from, to }) =>
      bug === "restart-hides-moved-log" && to + sampleMs >= history.endedAt && to - from >= hiddenLogReportMs,
  );
}

export function hasHiddenLog(analysis: Analysis): boolean {
  return analysis.services.length > 0 && lastingHiddenLogs(analysis).length > 0;
}

/** A service reports a backlog that a restart has hidden for good. */
export function* hiddenLogsAreReported(analysis: Analysis): Iterable<Violation> {
  for (const { topic, subscription, from } of lastingHiddenLogs(analysis)) {
    const service = analysis.services.find((entry) => entry.subscription === subscription);
    const isReport = ({ code, message, at }: Warning) =>
      code === "SUBSCRIPTION_STALLED" && at >= from && message.includes(`unload ${topic}"`);
    if (service && !service.processes.flatMap(warningsOf).some(isReport)) {
      const message = `${subscription} on ${topic} has been stalled since ${seconds(from)}`;
      yield { kind: "hidden log not reported", subscription, message };
    }
  }
}

/**
 * A consumer that runs throughout a failover reports it. The time ranges in the reports cover every lost message.
 */
export function* lossesAreReported(analysis: Analysis): Iterable<Violation> {
  const { history, services, sendsById } = analysis;
  for (const { cause, topic, subscription, ids, at } of history.losses) {
    const service = services.find((entry) => entry.subscription === subscription);
    if (!service) {
      continue;
    }
    const lost = [...ids]
      .map((id) => sendsById.get(id) as Send)
      .filter((send) => send.expiresAt === undefined && !service.attemptsById.has(send.id))
      .filter((send) => completedAt(analysis, service, send) === undefined);
    const isFailover =
      (cause === "killed-broker-loses-log" || cause === "cursor-is-stored-late") &&
      service.processes.some(
        ({ startedAt, stoppedAt = 0 }) => startedAt < history.startedAt && stoppedAt >= history.endedAt,
      );
    if (lost.length === 0 || !isFailover) {
      continue;
    }
    const reports = service.processes.flatMap((process) => lossReportsOf(process, topic));
    const uncovered = lost.find(({ sentAt = 0 }) => !reports.some(({ from, to }) => from <= sentAt && sentAt < to + 1));
    const message = `${subscription} lost ${lost.length} message(s) of ${topic} to ${cause} at ${seconds(at)}`;
    if (reports.length === 0) {
      yield { kind: "loss not reported", subscription, message };
    } else if (uncovered) {
      const detail = `no reported range covers ${uncovered.id}, sent at ${seconds(uncovered.sentAt)}`;
      yield { kind: "loss outside the reported range", subscription, message: `${message}; ${detail}` };
    }
  }
}

/** Neither `status().missed` nor the counts in the warnings exceed what the brokers have withheld from a process. */
export function* lossesAreNotOverstated({ history, services, storedById }: Analysis): Iterable<Violation> {
  for (const { subscription, processes, attemptsById } of services) {
    const losses = history.losses.filter((loss) => loss.subscription === subscription);
    const withheld = history.stored.filter(({ id }) => losses.some(({ ids }) => ids.has(id)));
    for (const process of processes) {
      // If a message was stored twice, a handler may have received one copy.
      const lost = withheld.filter(
        ({ id }) => !attemptsById.get(id)?.some((attempt) => attempt.process === process) || storedById.get(id)?.[1],
      );
      const missed = process.samples.at(-1)?.missed ?? 0;
      const reported = lossReportsOf(process).reduce((sum, { count }) => sum + count, 0);
      if (missed > lost.length || reported > withheld.length) {
        const message = `${process.name} counts ${missed} missed message(s) and reported ${reported}, but lost ${lost.length}`;
        yield { kind: "loss overstated", process, subscription, message };
      }
    }
  }
}

/** What a warning says about a loss. Times are virtual milliseconds. */
interface LossReport {
  readonly process: ProcessRecord;
  readonly at: number;
  /** Number of messages that the warning states as lost, without "may" or "unless". */
  readonly count: number;
  readonly from: number;
  readonly to: number;
}

function lossReportsOf(process: ProcessRecord, topic = ""): LossReport[] {
  return warningsOf(process)
    .filter(({ code }) => code === "MESSAGES_MISSED" || code === "BACKLOG_SUSPECT")
    .filter(({ message }) => message.includes(topic))
    .map(({ at, message }) => {
      const [, count = 0] = /(?:^the broker skipped|lost at least|and lost) (\d+) /.exec(message) ?? [];
      const [, from, to] = /sent (?:from (\S+Z) )?(?:(?:up )?to (\S+Z)|until delivery resumes)/.exec(message) ?? [];
      const start = from === undefined ? Number.NEGATIVE_INFINITY : Date.parse(from) - epochMs;
      const end = to ? Date.parse(to) - epochMs : Number.POSITIVE_INFINITY;
      return { process, at, count: Number(count), from: start, to: end };
    });
}

function hasHandledBefore(
  { storedById }: Analysis,
  { attempts }: ServiceHistory,
  process: ProcessRecord,
  topic: string,
  time: number,
): boolean {
  return attempts.some(
    (attempt) =>
      attempt.process === process && attempt.startedAt < time && storedById.get(attempt.id)?.[0]?.topic === topic,
  );
}
