import { isAcknowledged, type ProcessRecord, type Send } from "../history.ts";
import { type Analysis, pausedMs, seconds, type Violation } from "./analysis.ts";
import { warningsOf } from "./health.ts";

/** A producer that sends this long after a growth has checked for it, which keeps the documented two minutes. */
const checkedAfterMs = 60_000;
/** The timeout of a check. */
const attemptMs = 10_000;
/** How long a failed check can delay the next one. */
const retryMs = 15_000;

/** The sends of a process that used fewer partitions than the topic ends up with, except each producer's first send. */
function outdatedSends({ history, scenario }: Analysis, process: ProcessRecord): (Send & { sentAt: number })[] {
  const partitions = scenario.topic.partitions + history.growths.length;
  return history.sends
    .filter((send) => send.process === process && send.spec.lifetime === "long")
    .filter((send): send is Send & { sentAt: number } => (send.partitions ?? partitions) < partitions)
    .slice(1);
}

const growthWarningsOf = (process: ProcessRecord) => warningsOf(process).filter(({ code }) => code === "TOPIC_GROWN");

/** Whether a fault may have made a check of the process fail between two times. */
function isDisturbed(process: ProcessRecord, from: number, to: number): boolean {
  const hasFailed = process.events.some(
    ({ type, at }) =>
      (type === "disconnected" || type === "retrying" || type === "owner-lost") && at >= from && at <= to,
  );
  return hasFailed || pausedMs(process, from, to) > 0;
}

/** A producer that keeps sending after its topic has grown warns, as soon as it can reach its brokers. */
export function* growthIsReported(analysis: Analysis): Iterable<Violation> {
  const { history, hasFaults } = analysis;
  for (const { to: grownAt } of history.growths) {
    for (const process of history.processes) {
      const send = outdatedSends(analysis, process).find((send) => {
        const { sentAt, settledAt = 0 } = send;
        const isUndisturbed =
          settledAt - sentAt < attemptMs && !isDisturbed(process, sentAt - retryMs, settledAt + attemptMs);
        return sentAt >= grownAt + checkedAfterMs && isAcknowledged(send) && (!hasFaults || isUndisturbed);
      });
      if (send && !growthWarningsOf(process).some(({ at }) => at <= send.sentAt + attemptMs)) {
        const message = `${process.name} sent ${send.id} at ${seconds(send.sentAt)}, after the growth at ${seconds(grownAt)}`;
        yield { kind: "growth not reported", process, send, message };
      }
    }
  }
}

/** No other process warns of a growth, with or without faults, and none warns twice. */
export function* onlyGrowthIsReported(analysis: Analysis): Iterable<Violation> {
  const { growths, processes } = analysis.history;
  for (const process of processes) {
    for (const [index, { at, message }] of growthWarningsOf(process).entries()) {
      const hasGrown = growths.some(({ from }) => from <= at);
      const isSending = outdatedSends(analysis, process).some(
        ({ sentAt }) => sentAt <= at && at - sentAt - pausedMs(process, sentAt, at) <= 2 * attemptMs,
      );
      if (!hasGrown || !isSending || index > 0) {
        yield { kind: "growth reported wrongly", process, message: `${process.name} at ${seconds(at)}: ${message}` };
      }
    }
  }
}
