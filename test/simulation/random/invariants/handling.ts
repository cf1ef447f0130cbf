import type { ExceptionName } from "../../../support/exceptions.ts";
import { type Attempt, isAcknowledged, type Send } from "../history.ts";
import { isExclusive } from "../scenario.ts";
import { type Analysis, type ServiceHistory, seconds, type Violation } from "./analysis.ts";

/** The number of unacknowledged messages that brokers allow per partition by default. */
export const windowSize = 10;

/** Without a fault, no message is handled twice. With a deduplication ID, not even with a fault, in one process. */
export function* messagesAreHandledOnce(analysis: Analysis): Iterable<Violation> {
  const { sendsById, isHealthy, storedById } = analysis;
  for (const service of analysis.services) {
    const { subscription } = service;
    const successes = service.attempts.filter(({ result }) => result === "succeeded");
    const overlaps = new Map<string, Set<string>>();
    for (const [first, ...repeats] of Map.groupBy(successes, ({ id }) => sendsById.get(id)?.eventId).values()) {
      for (const [index, repeat] of repeats.entries()) {
        const send = sendsById.get(repeat.id) as Send;
        const earlier = [first as Attempt, ...repeats.slice(0, index)];
        const hasId = send.spec.deduplicate || send.spec.resendAfterS !== null;
        const message = `${repeat.process.name} handled ${repeat.id} again at ${seconds(repeat.startedAt)}`;
        if (hasId && earlier.some(({ process }) => process === repeat.process)) {
          yield { kind: "duplicate not discarded", subscription, send, message };
        } else if (isHealthy && storedById.get(repeat.id)?.length === 1) {
          const originals = earlier.filter(({ id }) => id === repeat.id);
          const isResend = originals.length === 0;
          // Either replica may be the second to finish, but the duplicate belongs to the takeover of the newer one.
          const newest = originals.reduce((a, b) => (b.process.startedAt > a.process.startedAt ? b : a), repeat);
          const takeover = takeoverOf(analysis, service, newest);
          const overlap = overlaps.get(takeover) ?? new Set();
          overlaps.set(takeover, isResend ? overlap : overlap.add(repeat.id));
          const exception = isResend
            ? "deduplication state is not shared between processes"
            : excuseDuplicate(service, repeat, originals, overlap.size <= analysis.history.largestWindow);
          yield { kind: "duplicate without a fault", subscription, send, message, exception };
        }
      }
    }
  }
}

/**
 * Identifies the takeover in which a replica received a message. Replicas that start together can take a partition from
 * each other more than once. A takeover is over when any replica has had a whole window of messages to itself.
 */
function takeoverOf(analysis: Analysis, { attempts, attemptsById }: ServiceHistory, { process, id }: Attempt): string {
  const log = logOf(analysis, id);
  const handledIds = [...new Set(attempts.map((attempt) => attempt.id))];
  const earlier = handledIds.slice(0, handledIds.indexOf(id)).filter((other) => log.includes(other));
  const handlersOf = (ids: string[]) =>
    new Set(ids.flatMap((other) => attemptsById.get(other) ?? []).map((attempt) => attempt.process));
  const endsWindow = (_: string, index: number) =>
    index + 1 >= windowSize && handlersOf(earlier.slice(index + 1 - windowSize, index + 1)).size === 1;
  return `${process.name} ${log[0]} ${earlier.findLastIndex(endsWindow)}`;
}

/** The IDs of all messages in the partition of a message. */
export function logOf({ history, storedById }: Analysis, id: string): string[] {
  const partition = storedById.get(id)?.[0]?.topic;
  return history.stored.filter(({ topic }) => topic === partition).map((stored) => stored.id);
}

function excuseDuplicate(
  service: ServiceHistory,
  repeat: Attempt,
  earlier: readonly Attempt[],
  fitsWindow: boolean,
): ExceptionName | undefined {
  if (earlier.some(({ process }) => process === repeat.process)) {
    return undefined;
  }
  return isExclusive(service.spec) && fitsWindow
    ? "both replicas handle a window of messages during a takeover"
    : undefined;
}

/** A message is not started before the previous message of its partition or key has had its last attempt. */
export function* handlingOrderHolds(analysis: Analysis): Iterable<Violation> {
  const { history, sendsById, storedById } = analysis;
  for (const service of analysis.services) {
    const { subscription, attemptsById } = service;
    const previousOf = new Map<string, Attempt>();
    for (const stored of history.stored) {
      const send = sendsById.get(stored.id) as Send;
      const scope = orderScope(analysis, service, send);
      const [first] = attemptsById.get(send.id) ?? [];
      // A message that timed out, was stored twice or was resent may take the place of either copy.
      const isUnique = storedById.get(send.id)?.length === 1 && analysis.equivalentIds(send.id).length === 1;
      if (scope === undefined || !first || !isUnique || !isAcknowledged(send) || isLostByBug(analysis, send)) {
        continue;
      }
      const previous = previousOf.get(`${stored.topic} ${scope}`);
      previousOf.set(`${stored.topic} ${scope}`, first);
      if (previous && overtakes(service, first, previous) && !wasSkippedAsExpired(analysis, first, previous)) {
        const message = `${first.process.name} started ${send.id} at ${seconds(first.startedAt)}, ahead of ${previous.id}`;
        yield { kind: "handling order", subscription, send, message };
      }
    }
  }
}

/** A replica skips an expired message, which its successor may still handle within the allowance for clock skew. */
function wasSkippedAsExpired({ sendsById }: Analysis, first: Attempt, previous: Attempt): boolean {
  const { expiresAt = Number.POSITIVE_INFINITY } = sendsById.get(previous.id) as Send;
  return previous.process !== first.process && expiresAt <= first.startedAt;
}

export function promisesOrder(analysis: Analysis): boolean {
  const { services, history } = analysis;
  return services.some((service) => history.sends.some((send) => orderScope(analysis, service, send) !== undefined));
}

/** Returns the group within a partition in which the manual promises order, if it does. */
function orderScope({ scenario }: Analysis, { spec, processes }: ServiceHistory, { key }: Send): string | undefined {
  const isLoop = spec.reader === "loop";
  // Without redelivery, a replica that takes over does not wait for the messages that another one has buffered.
  const isSplit = spec.type === "shared" || scenario.topic.dispatch === "non-reliable";
  if ((isSplit && processes.length > 1) || (!isLoop && spec.order === "none")) {
    return undefined;
  }
  if (spec.type === "key-shared") {
    return scenario.topic.dispatch === "reliable" ? key : undefined;
  }
  return isLoop || spec.order === "partition" ? "" : (key ?? "");
}

function overtakes({ spec, attempts, attemptsById }: ServiceHistory, first: Attempt, previous: Attempt): boolean {
  if (attempts.indexOf(first) < attempts.indexOf(previous)) {
    return true;
  }
  // In a loop, later messages overtake a nacked one.
  const processAttempts = attemptsById.get(previous.id)?.filter(({ process }) => process === first.process) ?? [];
  const running = processAttempts.find(({ startedAt, endedAt = Number.POSITIVE_INFINITY }) => {
    return startedAt < first.startedAt && first.startedAt < endedAt;
  });
  const retry = processAttempts.find(
    (attempt) => attempts.indexOf(attempt) > attempts.indexOf(first) && attempt.number > 1,
  );
  return running !== undefined || (spec.reader === "run" && retry !== undefined);
}

function isLostByBug({ history }: Analysis, { id }: Send): boolean {
  return history.losses.some(({ ids }) => ids.has(id));
}

/** A process runs no more handlers at a time than `concurrency` allows. */
export function* concurrencyIsLimited({ services }: Analysis): Iterable<Violation> {
  for (const { spec, subscription, attempts } of services) {
    const limit = spec.reader === "loop" ? 1 : spec.concurrency;
    for (const [process, processAttempts] of Map.groupBy(attempts, (attempt) => attempt.process)) {
      let running: Attempt[] = [];
      for (const attempt of processAttempts) {
        running = [...running.filter(({ endedAt }) => endedAt === undefined || endedAt > attempt.startedAt), attempt];
        if (running.length > limit) {
          const message = `${process.name} ran ${running.length} handlers at ${seconds(attempt.startedAt)}`;
          yield { kind: "too many handlers", subscription, message };
        }
      }
    }
  }
}
