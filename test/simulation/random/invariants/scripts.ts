import { type ExceptionName, isException } from "../../../support/exceptions.ts";
import { isAcknowledged, type ScriptRun, type ScriptSend } from "../history.ts";
import { listedSubscriptions, scriptTopic } from "../messages.ts";
import { links } from "../scenario.ts";
import { type Analysis, pausedMs, seconds, slackMs, type Violation } from "./analysis.ts";

/** Without a fault, a producer is ready this long after its first call, on any link, even with `admin`. */
const creationMs = 12_000;
/** However short its timeout, `close()` waits this long for the consumers that create the listed subscriptions. */
const cleanupMs = 1_000;

function* sendsOf({ history }: Analysis): Iterable<[ScriptRun, ScriptSend]> {
  for (const run of history.scriptRuns) {
    yield* run.sends.map((send): [ScriptRun, ScriptSend] => [run, send]);
  }
}

/** An acknowledged message reaches each listed subscription. */
export function* listedSubscriptionsReceiveMessages(analysis: Analysis): Iterable<Violation> {
  const { scenario, history } = analysis;
  for (const { name: subscription } of scenario.script ? listedSubscriptions(scenario.script) : []) {
    for (const [, send] of sendsOf(analysis)) {
      if (isAcknowledged(send) && !history.scriptReceipts.has(`${subscription} ${send.id}`)) {
        const message = `${subscription} never received ${send.id}, acknowledged at ${seconds(send.settledAt)}`;
        const exception = excuseLoss(analysis, send, subscription);
        yield { kind: "listed subscription missed a message", subscription, id: send.id, message, exception };
      }
    }
  }
}

function excuseLoss(analysis: Analysis, { id }: ScriptSend, subscription: string): ExceptionName | undefined {
  const { history } = analysis;
  const [partition = scriptTopic] = history.scriptStored.filter((stored) => stored.id === id).map(({ topic }) => topic);
  const bug =
    history.losses.find((loss) => loss.subscription === subscription && loss.ids.has(id))?.cause ??
    analysis.stallsAt(history.endedAt, partition, subscription)[0]?.bug;
  return bug !== undefined && isException(bug) ? bug : undefined;
}

/** Whether a send was acknowledged before `time`, which shows that the producer had been created. */
function hasPublished({ sends }: ScriptRun, time: number): boolean {
  return sends.some((send) => isAcknowledged(send) && (send.settledAt ?? time) < time);
}

/** Each send settles in time, with a true outcome. It fails only for a reason that the script or a fault gave it. */
export function* scriptSendsSettle(analysis: Analysis): Iterable<Violation> {
  const stored = new Set(analysis.history.scriptStored.map(({ id }) => id));
  for (const [run, send] of sendsOf(analysis)) {
    const { id, startedAt, settledAt = Number.POSITIVE_INFINITY, abortedAt, timeoutMs, error } = send;
    const { process, wasKilled } = run;
    if (wasKilled && send.settledAt === undefined) {
      continue;
    }
    const dueAt = Math.min(startedAt + timeoutMs, abortedAt ?? Number.POSITIVE_INFINITY);
    if (settledAt > dueAt + slackMs(process, startedAt, settledAt)) {
      yield { kind: "script send settled late", process, message: `${id} settled at ${seconds(settledAt)}` };
    }
    if (error ? error.outcome !== "unknown" && (!error.outcome || stored.has(id)) : !stored.has(id)) {
      const message = `${id} has the outcome ${error ? error.outcome : "acknowledged"}, but stored is ${stored.has(id)}`;
      yield { kind: "wrong outcome", process, message };
    }
    if (error && !hasReasonToFail(analysis, run, send)) {
      const message = `${id} started at ${seconds(startedAt)} and failed at ${seconds(settledAt)}: ${error.message}`;
      const exception = excuseFailure(analysis, send);
      yield { kind: `script send failed with ${error.code}`, process, message, exception };
    }
  }
}

/** The client never cancels a creation, but the death of its process does. */
function excuseFailure({ scenario, history }: Analysis, { error }: ScriptSend): ExceptionName | undefined {
  const isOrphaned = scenario.cluster.bugs && error?.message.includes("exists, but no broker serves it");
  // One partition can be loaded while another is still being created.
  const diedWhileCreating = ({ wasKilled, process }: ScriptRun) =>
    wasKilled &&
    !process.events.some((event) => event.type === "owner-found" && error?.message.includes(`${event.topic} exists`));
  return isOrphaned && history.scriptRuns.some(diedWhileCreating)
    ? "the process died while creating the topic"
    : undefined;
}

function hasReasonToFail({ scenario, hasFaults }: Analysis, run: ScriptRun, send: ScriptSend): boolean {
  const { process, close } = run;
  const { startedAt, settledAt = 0, timeoutMs, error } = send;
  const { link = "lan", isLazy = false, createTimeoutMs, style, messages = 0 } = scenario.script ?? {};
  switch (error?.code) {
    case "CANCELED":
      return send.abortedAt !== undefined;
    case "CLOSED":
      return (
        close !== undefined &&
        (!close.earlier.includes(send) || settledAt >= close.calledAt + (close.timeoutMs ?? Number.POSITIVE_INFINITY))
      );
    case "TIMEOUT": {
      const isStarting = startedAt - process.startedAt - pausedMs(process, 0, startedAt) < creationMs;
      const neededMs = (links[link].rttMs ?? 1) * (style === "await" ? 2.5 : messages + 2);
      const isTooShort = isStarting || timeoutMs < neededMs || pausedMs(process, startedAt, settledAt) > 0;
      // A lazy producer passes the timeout of its creation to the waiting sends, and starts again with the next send.
      const isCreating = isLazy && createTimeoutMs !== null && !hasPublished(run, settledAt);
      const hasCreationTimedOut = error.message.includes(
        `createProducer for ${scriptTopic} timed out after ${createTimeoutMs} ms`,
      );
      const hasSendTimedOut = settledAt - startedAt >= timeoutMs - 1;
      const isNotCreated = hasCreationTimedOut || (hasSendTimedOut && error.message.includes("was not created yet"));
      return hasFaults || (isCreating && isNotCreated) || (hasSendTimedOut && isTooShort);
    }
    default:
      return hasFaults && (error?.code === "UNAVAILABLE" || error?.code === "UNAUTHENTICATED");
  }
}

/** `flush()` and `close()` resolve only after every earlier send has settled, and `close()` keeps its timeout. */
export function* flushAndCloseWaitForSends({ scenario, history }: Analysis): Iterable<Violation> {
  const extraMs = scenario.script?.subscriptions ? cleanupMs : 0;
  for (const { process, flushes, close, queuedAfterStream } of history.scriptRuns) {
    if (queuedAfterStream) {
      yield { kind: "stream closed early", process, message: `${queuedAfterStream} message(s) were still queued` };
    }
    for (const [call, calls] of Object.entries({ flush: flushes, close: close ? [close] : [] })) {
      for (const { earlier, resolvedAt = Number.POSITIVE_INFINITY } of calls) {
        const pending = earlier.find(({ settledAt = Number.POSITIVE_INFINITY }) => settledAt > resolvedAt);
        if (pending) {
          const message = `${call}() resolved at ${seconds(resolvedAt)}, before ${pending.id} had settled`;
          yield { kind: `${call} resolved early`, process, message };
        }
      }
    }
    const { calledAt = 0, resolvedAt = 0, timeoutMs = null } = close ?? {};
    if (timeoutMs !== null && resolvedAt - calledAt > timeoutMs + extraMs + slackMs(process, calledAt, resolvedAt)) {
      yield { kind: "close resolved late", process, message: `close() took ${seconds(resolvedAt - calledAt)}` };
    }
  }
}
