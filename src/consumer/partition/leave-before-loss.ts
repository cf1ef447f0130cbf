import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { streamEndDelayMs } from "./consumer-stream.ts";
import type { SessionView } from "./interfaces.ts";

/** Half of what the broker retains, because the lag is only an estimate. */
const maxLag = 128;
/** The number of messages after `stop()` that show continuing traffic. */
const minArrivals = 3;
/** Messages that were published within this time are a burst, which says nothing about the rate. */
const burstMs = 100;
/** How long a stopped consumer waits for the redelivery of the messages that it has handled without a stream. */
const rejoinTimeoutMs = 2_000;

/**
 * A stopped shared consumer keeps receiving messages until they fill the window that all replicas share. Danube 0.16 and
 * earlier then lose the backlog (`lag-is-lost`). The consumer therefore ends its stream before the lag reaches the limit,
 * although another replica then repeats the jobs that are still running.
 *
 * If it has left, resolves with a function that waits for the acknowledgements of those jobs.
 */
export async function leaveBeforeLoss(
  session: SessionView,
  resumed: AbortSignal,
  isBusy: () => boolean,
): Promise<(() => unknown) | undefined> {
  const stoppedAt = now();
  await pollWhile(() => isBusy() && estimateLag(session, stoppedAt) < maxLag, resumed);
  const { driver, stream } = session;
  const isNeeded = () => isBusy() && !resumed.aborted && !stream?.result && session.dispatch === "reliable";
  if (!stream || !isNeeded() || (await driver.supports(stream.owner, "ExtendVisibility", resumed))) {
    return undefined;
  }
  // Brokers without Nack retain no messages for a shared subscription that has no stream.
  if (!(await driver.supports(stream.owner, "Nack", resumed)) || !isNeeded()) {
    return undefined;
  }
  const idle = new AbortController();
  stream.end({ kind: "resubscribe", after: idle.signal });
  const waiting = session.unhandled().filter(({ attempts }) => attempts === 0);
  session.markLost(false, waiting);
  for (const delivery of session.unhandled()) {
    delivery.isReleased = true;
  }
  const rejoined = pollWhile(isBusy, resumed).then(() => {
    idle.abort();
    return session.closing.withSignal((signal) => acknowledgeRedeliveries(session, signal));
  });
  // A handler may itself be waiting for `close()`.
  return () => isBusy() || rejoined;
}

/** If no other consumer has taken the jobs, the broker ignores their Acks. The ledger repeats them on the next stream. */
async function acknowledgeRedeliveries(session: SessionView, signal: AbortSignal): Promise<void> {
  const deadline = now() + rejoinTimeoutMs;
  await pollWhile(() => session.unhandled().every(({ isReleased }) => isReleased) && now() < deadline, signal);
  await sleep(streamEndDelayMs, signal);
  await session.driver.flush();
}

/**
 * Estimates the backlog behind a stopped consumer, from the offsets of the messages that it holds.
 *
 * If the traffic ends just after `stop()`, the estimate is too high, and a job is repeated needlessly.
 */
function estimateLag(session: SessionView, stoppedAt: number): number {
  const held = session.unhandled();
  const job = held.find(({ attempts }) => attempts > 0);
  const arrivals = held.filter(({ attempts, deliveredAt }) => attempts === 0 && deliveredAt > stoppedAt);
  const [first] = arrivals;
  const sample = arrivals[minArrivals - 1];
  // A job that lets no message pass would block the next consumer too, and for longer.
  if (!job || !first || !sample || !session.messages?.ledger.isOvertaken(job)) {
    return 0;
  }
  const newest = held.map(({ message }) => message).reduce((a, b) => (offsetOf(a) > offsetOf(b) ? a : b));
  const countSince = ({ message }: Delivery) => offsetOf(newest) - offsetOf(message);
  // Arrival times would hide the rate while the broker is slow.
  const msSince = ({ message }: Delivery) => newest.publishTime - message.publishTime;
  const averageRate = countSince(job) / Math.max(msSince(job), stoppedAt - job.deliveredAt, 1);
  // The average is too low if the traffic began after the job.
  const recentRate = session.isFull() && msSince(first) > burstMs ? countSince(first) / msSince(first) : 0;
  return Math.max(averageRate, recentRate) * (now() - sample.deliveredAt) - countSince(sample);
}

async function pollWhile(condition: () => boolean, signal: AbortSignal): Promise<void> {
  while (!signal.aborted && condition()) {
    await sleep(streamEndDelayMs, signal);
  }
}
