import { abortable } from "../../../cluster/connections/abortable-call.ts";
import { targetKey } from "../../../cluster/connections/connection-pool.ts";
import type { Owner } from "../../../cluster/routing/ownership.ts";
import { timeLimit } from "../../../lib/timeout.ts";
import { sleep } from "../../../lib/timers.ts";
import { type ConsumerRef, type ConsumerStream, endedMs, isNotFound } from "../consumer-stream.ts";
import type { JoinCalls, SessionView } from "../ports.ts";
import type { Attach, Rule } from "./workaround.ts";

/** How long the session keeps trying to open a stream after the caller has cancelled. */
const releaseMs = 60_000;
/** Subscriptions whose permission to read streams has been verified. The check runs once for all partitions. */
const entitled = new WeakSet<object>();

/**
 * On Danube 0.15 and earlier, a topic that has a consumer without a stream stops accepting messages, and soon stops
 * responding to Subscribe. Only opening a stream unblocks the topic. The client therefore opens a stream after every
 * Subscribe that may have reached the broker, even if the caller has cancelled.
 */
export class UnreadStreamBlocksTopic implements Rule {
  #released: Promise<unknown> | undefined;

  attach(session: SessionView, attach: Attach, signal: AbortSignal): Promise<ConsumerStream> {
    const calls = guardedCalls(session);
    const attached = attach(calls, signal);
    this.#released = attached.catch(async () => {
      if (signal.aborted && calls.mayBlock()) {
        const limit = timeLimit(releaseMs, session.driver.disconnected);
        (await attach(calls, limit.signal).catch(() => {}))?.end({ why: "ended" });
        limit.end();
      }
    });
    return attached;
  }

  async close(): Promise<void> {
    await this.#released;
  }
}

function guardedCalls({ driver, options, stream }: SessionView): JoinCalls & { mayBlock(): boolean } {
  const keyOf = ({ target }: Owner, name: string) => `${targetKey(target)} ${name}`;
  /**
   * A consumer that may exist on the broker without a stream. `answer` is the result of its Subscribe call, and is
   * absent if that call failed.
   */
  let streamless: { key: string; name: string; answer?: Promise<ConsumerRef>; isTried?: boolean } | undefined;
  /** Consumer IDs by broker and name. A consumer that resubscribes under the same name keeps its ID. */
  const ids = new Map(stream && [[keyOf(stream.owner, options.name), stream.consumerId]]);
  let isHeard = false;

  const receive: JoinCalls["receive"] = async (consumer, listener, signal) => {
    try {
      const opened = await driver.receive(consumer, listener, signal);
      streamless = undefined;
      return opened;
    } catch (reason) {
      streamless = isNotFound(reason) ? undefined : streamless && { ...streamless, isTried: true };
      throw reason;
    }
  };

  /**
   * Opens and immediately ends a stream, if the broker knows the consumer. Any messages sent on that stream are
   * redelivered after the next Subscribe.
   */
  async function free(consumer: ConsumerRef, signal: AbortSignal): Promise<void> {
    try {
      (await receive(consumer, {}, signal)).end({ why: "ended" });
      await sleep(endedMs, signal);
    } catch (reason) {
      if (!isNotFound(reason)) {
        throw reason;
      }
    }
  }

  async function subscribe(owner: Owner, name: string, signal: AbortSignal): Promise<ConsumerRef> {
    const key = keyOf(owner, name);
    const consumerId = ids.get(key);
    if (streamless?.key === key && consumerId !== undefined) {
      if (streamless.isTried || (!streamless.answer && isHeard)) {
        // Either the broker opened a stream and the response was lost, or the broker responds to every call except
        // Subscribe.
        await free({ owner, consumerId }, signal);
      } else if (!streamless.answer) {
        // First confirm that the broker responds, because another process may be about to open its stream.
        await driver.isAlive({ owner, consumerId }, signal);
        isHeard = true;
      }
    }
    // Do not pass a signal: a cancelled Subscribe may leave a partially created consumer that has no ID and blocks the
    // topic permanently.
    const answer = (streamless?.key === key && streamless.answer) || driver.subscribe(owner, name);
    streamless = { key, name, answer };
    answer.catch((reason) => {
      if (streamless?.answer === answer) {
        streamless = isNotFound(reason) ? undefined : { key, name };
      }
    });
    const consumer = await abortable<ConsumerRef>(signal, (resolve, reject) => ({
      begin: () => void answer.then(resolve, reject),
      cancel() {},
    }));
    ids.set(key, consumer.consumerId);
    return { ...consumer, owner };
  }

  return {
    async subscribe(owner, name, signal: AbortSignal) {
      if (!entitled.has(options.listener)) {
        // Subscribe requires a topic permission, but ReceiveMessages requires a cluster permission. Check the cluster
        // permission first, using ID 0, which no consumer has.
        await free({ owner, consumerId: 0n }, signal);
        entitled.add(options.listener);
      }
      if (streamless && streamless.name !== name) {
        await free(await subscribe(owner, streamless.name, signal), signal);
      }
      return subscribe(owner, name, signal);
    },
    receive,
    mayBlock: () => streamless !== undefined,
  };
}
