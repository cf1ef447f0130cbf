import type { Cluster } from "../cluster/cluster.ts";
import { type CallLimits, withinTime } from "../cluster/errors/operation-timeout.ts";
import type { Condition, ConditionSource } from "../cluster/health/stall-monitor.ts";
import { findShape } from "../cluster/topics/find-layout.ts";
import { nameAtBroker } from "../cluster/topics/partition-layout.ts";
import { closedError, type DanubeError, isDanubeError } from "../errors.ts";
import type { EventLog } from "../events.ts";
import { checkInteger, checkOptions } from "../lib/check.ts";
import { isPlain } from "../lib/cross-realm.ts";
import { lockstepStream } from "../lib/lockstep-stream.ts";
import { now } from "../lib/time.ts";
import { expireAfter, waitFor } from "../lib/timeout.ts";
import { delay } from "../lib/timers.ts";
import type { Producers } from "../producer/create-producer.ts";
import { noteReceived } from "../producer/diagnostics/forwarded-attributes.ts";
import { prepare } from "../schema/encode.ts";
import { createDeadLetters } from "./dead-letters/publisher.ts";
import { createPayloadDecoder, schemaAsWritten } from "./decoding/payload-decoder.ts";
import { createWriterSchemas, type WriterSchemas } from "./decoding/writer-schemas.ts";
import type { RequestDeduplication } from "./deduplication/duplicate-filter.ts";
import type { Delivery } from "./delivery.ts";
import { checkDispatch, warnOfClose, watchKeys } from "./diagnostics/advice.ts";
import { explain } from "./diagnostics/explain.ts";
import { findingsOf } from "./diagnostics/findings.ts";
import { type Outages, ReceiveStall } from "./diagnostics/receive-stall.ts";
import { stallsOf, tokenStall } from "./diagnostics/stalls.ts";
import { messagesOfCaller } from "./dispatch/caller-context.ts";
import { Dispatcher } from "./dispatch/dispatcher.ts";
import { isStopped } from "./dispatch/dispatcher-state.ts";
import type { InFlightMessage } from "./dispatch/in-flight-message.ts";
import { batchesOf, messagesOf } from "./dispatch/loops.ts";
import { run } from "./dispatch/run.ts";
import type { CancelWatch } from "./jobs/cancellation-poller.ts";
import { forgetCheckpoint } from "./jobs/checkpoint.ts";
import { noReplies } from "./jobs/replies.ts";
import type { Tasks } from "./jobs/services.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";
import { createPartitionConsumer } from "./partition/partition-consumer.ts";
import type { PartitionConsumer, PartitionEvent, PartitionListener, PartitionOptions } from "./partition/ports.ts";
import { TopicConsumers } from "./partition-set.ts";
import { TemporarySubscription } from "./provisioning/temporary-subscription.ts";
import type { createRepairedConsumer } from "./repair/repaired-consumer.ts";
import type { StopSubscriptionOptions, Subscribe, Subscription, SubscriptionStatus } from "./subscription.ts";

/** The state and services shared by all subscriptions of a client. */
export interface SubscriptionContext
  extends Pick<PartitionOptions, "lock" | "clientClosing" | "onAcknowledge" | "isDisposable"> {
  readonly cluster: Cluster;
  /** The seed URLs, which identify the cluster across the clients in this process. */
  readonly clusterName: string;
  /** Set only in Workers. */
  readonly requestDeduplication?: RequestDeduplication | undefined;
  /** Whether the client opened the subscription for itself. It then affects `health()` only if it stalls. */
  readonly isInternal: boolean;
  readonly tasks: Tasks;
  readonly producers: Producers;
  /** Creates the subscription that retains dead letters. See `ConsumersOptions.subscribeInternally`. */
  readonly subscribe: Subscribe;
  readonly open: Set<TrackedSubscription>;
  /** Keeps the client's connections open until `work` has settled. */
  keepOpenUntil(work: Promise<unknown>): void;
  /** Creates a consumer for the `admin` option. Set only on runtimes that support the admin API. */
  readonly createRepairedConsumer?: typeof createRepairedConsumer | undefined;
}

/** The client's view of an open subscription. */
export type TrackedSubscription = Pick<OpenSubscription<unknown>, "options" | "close" | "status">;

const defaultCloseMs = 20_000;
/** The minimum time for each final step of `close`: aborting handlers, flushing acknowledgements, ending streams. */
const stepMs = 1_000;

function timeoutOf(name: string, options: StopSubscriptionOptions): number | undefined {
  checkOptions(`the options of ${name}()`, options, ["timeoutMs"]);
  const { timeoutMs = 0 } = options;
  checkInteger("timeoutMs", timeoutMs, 0);
  return options.timeoutMs;
}

/**
 * An open subscription. Passes the messages of its partitions to the dispatcher, and defines the order of the steps
 * of `stop()` and `close()`.
 */
export class OpenSubscription<T> implements PartitionListener, ConditionSource {
  readonly context: SubscriptionContext;
  readonly events: EventLog;
  readonly options: ResolvedSubscribeOptions;
  readonly temporary: TemporarySubscription | undefined;
  readonly onAckConfirmed: PartitionListener["onAckConfirmed"];
  readonly #consumers = new TopicConsumers(this);
  readonly #dispatcher: Dispatcher<T>;
  readonly #receiveStall = new ReceiveStall(() => this.#unexplainedOutages());
  readonly #writers: WriterSchemas | undefined;
  #cancels: CancelWatch | undefined;
  #arrived = 0;
  #missed = 0;
  #closed: Promise<void> | undefined;

  constructor(context: SubscriptionContext, options: ResolvedSubscribeOptions) {
    this.context = context;
    this.events = context.cluster.events;
    this.options = options;
    this.#dispatcher = new Dispatcher({
      events: this.events,
      tasks: options.replies === false ? { ...context.tasks, replies: noReplies } : context.tasks,
      options,
      deadLetters: createDeadLetters<T>(context, this.events, options),
      clusterName: context.clusterName,
      requestDeduplication: context.requestDeduplication,
    });
    this.temporary = options.temporary ? new TemporarySubscription(context.cluster, options) : undefined;
    this.onAckConfirmed = context.requestDeduplication && ((delivery) => this.#dispatcher.onAckConfirmed(delivery));
    this.#writers = createWriterSchemas(context.cluster, options.schema, () => this.#closed !== undefined);
  }

  /** Resolves when the streams of all partitions are open. */
  async open(): Promise<Subscription<T>> {
    const { cluster, keepOpenUntil, open, clientClosing: closing } = this.context;
    const { topic, schema, deadLetter, create, createTimeoutMs: timeoutMs, signal } = this.options;
    const limits: CallLimits = {
      name: `subscribe to ${topic}`,
      operation: { name: "subscribe", topic },
      timeoutMs,
      closing,
      signal,
    };
    try {
      await withinTime(cluster, limits, async (signal) => {
        if (schema) {
          await prepare(schema);
        }
        if (typeof deadLetter === "string" && !/^\/[\w-]+\/[\w-]+$/.test(deadLetter)) {
          // Brokers before 0.17 reject topic names that are not of the form /namespace/topic. Look up the topic so that
          // the error occurs now rather than on the first dead letter.
          await findShape(cluster, deadLetter, signal);
        }
        await this.#consumers.open(signal);
        const written = await schemaAsWritten(cluster, topic, schema, signal);
        this.#dispatcher.setDecoder(createPayloadDecoder(written, this.#writers, this.events.warn));
      });
      if (closing.aborted) {
        throw closedError("the client");
      }
    } catch (error) {
      // Clean up in the background, so that a cancelled caller does not wait for brokers. Messages that arrive
      // meanwhile are left for the next subscription.
      keepOpenUntil(this.#consumers.close().then(() => this.#leave()));
      this.#dispatcher.releaseClaims();
      const { cause } = error as DanubeError;
      throw isDanubeError(cause) && cause.code === "TOPIC_NOT_FOUND" ? cause : error;
    }
    open.add(this);
    cluster.stalls.watch(this);
    if (create?.dispatch === "reliable") {
      checkDispatch(cluster, topic, this.status().partitions[0]?.topic ?? topic).catch(() => {});
    }
    return this.#publicObject();
  }

  /** Builds the result of `subscribe`. Its members do not use `this`, so that callers can destructure it. */
  #publicObject(): Subscription<T> {
    const { topic, subscription, name } = this.options;
    const dispatcher = this.#dispatcher;
    const consumers = this.#consumers;
    return {
      messages: (options) => messagesOf(dispatcher, options),
      batches: (options) => batchesOf(dispatcher, () => consumers.all().every((one) => one.isFull()), options),
      readable: (options) => lockstepStream(messagesOf(dispatcher, options)),
      run: (handler, options) =>
        run(dispatcher, handler, options, watchKeys(this.events, consumers.all().length, options)),
      // When used as an event listener, `stop` receives arguments that are not options.
      stop: (options?: StopSubscriptionOptions) =>
        this.#stop(isPlain(options) ? timeoutOf("stop", options) : undefined),
      flush: () => consumers.each((one) => one.flush()),
      close: (options) => this.close(options),
      status: () => this.status(),
      explain: () => explain(this.context.cluster, this.status(), this.conditions(), this.options),
      topic,
      subscription,
      name,
      [Symbol.asyncIterator]: () => messagesOf(dispatcher),
      [Symbol.asyncDispose]: () => this.close(),
    };
  }

  consumerOf(partition: number | undefined): PartitionConsumer {
    const { cluster, lock, clientClosing, onAcknowledge, isDisposable, createRepairedConsumer } = this.context;
    const { topic, subscription, isNameUnique, type, keys, admin, sharedStorage } = this.options;
    const topicName = nameAtBroker(topic, partition);
    const name = partition === undefined ? this.options.name : `${this.options.name}-${partition}`;
    const names = { topic, partition, topicName, subscription, name };
    const options = {
      isNameUnique,
      isDisposable,
      hasAdmin: admin !== undefined,
      type,
      keys,
      lock,
      clientClosing,
      onAcknowledge,
      listener: this,
      ...names,
    };
    if (admin && !createRepairedConsumer) {
      this.events.warn("ADMIN_FAILED", `cannot repair subscriptions on ${topic}: "admin" requires Node, Deno or Bun`);
    }
    return (
      (admin && createRepairedConsumer?.(cluster, options, admin, sharedStorage)) ??
      createPartitionConsumer(cluster, options)
    );
  }

  onDelivery(delivery: Delivery): void {
    this.#arrived++;
    noteReceived(delivery.message.attributes);
    this.#cancels ??= this.context.tasks.createCancelWatch();
    this.#cancels.add(delivery);
    if (this.#writers) {
      this.#writers.whenKnown(delivery.message, () => this.#dispatcher.receive(delivery));
    } else {
      this.#dispatcher.receive(delivery);
    }
  }

  onSettled(delivery: Delivery): void {
    this.#dispatcher.onSettled(delivery);
    this.#cancels?.delete(delivery);
    forgetCheckpoint(delivery);
  }

  onEvent(event: PartitionEvent): void {
    if (event.type === "lost") {
      this.#dispatcher.lose(event.source, event.isCertain);
    } else if (event.type === "missed") {
      this.#missed += event.count;
    } else if (event.type === "retry") {
      void this.#consumers.restore(event.error);
    } else if (event.type === "failed") {
      this.#dispatcher.fail(event.error);
    }
  }

  status(): SubscriptionStatus {
    const { topic, subscription, name, type } = this.options;
    const partitions = this.#consumers.all().map((consumer) => consumer.status());
    const ready = partitions.every(({ state }) => state === "attached");
    const { duplicates, withheld, ...outcomes } = this.#dispatcher.counts();
    const counts = { received: this.#arrived - duplicates - withheld, ...outcomes };
    return { topic, subscription, name, type, ready, partitions, ...counts, missed: this.#missed, duplicates };
  }

  conditions(stuckAfterMs?: number): Condition[] {
    const { topic, subscription, temporary } = this.options;
    const snapshot = this.#dispatcher.snapshot();
    const findings = findingsOf(snapshot, this.#consumers.opened(), stuckAfterMs);
    // A temporary subscription ends with each request, which says nothing about the next one.
    const isIncidental = this.context.isInternal || (temporary && snapshot.state !== "running");
    return [
      ...(this.#closed ? [] : tokenStall(this.context.cluster.tokenOutage(), this.options)),
      ...this.#receiveStall.stalls(this.options),
      ...stallsOf(snapshot, this.#consumers.all(), this.options),
      ...findings.map(({ level, message }): Condition => {
        return { level: isIncidental && level !== "dead" ? "note" : level, message, topic, subscription };
      }),
    ];
  }

  sample(): boolean {
    this.#receiveStall.sample();
    return true;
  }

  #unexplainedOutages(): Outages {
    const lacksToken = tokenStall(this.context.cluster.tokenOutage(), this.options).length > 0;
    const { state, failure } = this.#dispatcher.snapshot();
    return lacksToken || isStopped(state) || failure ? new Map() : this.#consumers.outages();
  }

  async close(options: StopSubscriptionOptions = {}): Promise<void> {
    const timeoutMs = timeoutOf("close", options) ?? defaultCloseMs;
    void messagesOfCaller().then((messages) => this.#dispatcher.exempt(messages));
    if (!this.#closed) {
      this.#consumers.following.end();
      this.#stop();
      this.#dispatcher.close();
      this.#closed = this.#finish(timeoutMs);
      // This cleanup may outlast the timeout of close().
      this.context.keepOpenUntil(
        this.#closed.then(() => Promise.all([this.#dispatcher.config.deadLetters?.close?.(), this.#consumers.close()])),
      );
    }
    await this.#closed;
  }

  #stop(timeoutMs?: number): void {
    const isKeyShared = this.options.type === "key-shared";
    const wasRunning = this.#dispatcher.state === "running";
    if (timeoutMs !== undefined) {
      this.#dispatcher.abortAfter(timeoutMs);
    }
    if (!isKeyShared) {
      this.#dispatcher.stop();
    }
    if (wasRunning) {
      const signal = this.#dispatcher.resumeSignal();
      const left = this.#consumers.each((one) =>
        one.leave(signal, () => this.#dispatcher.snapshot().inFlight.size > 0),
      );
      if (isKeyShared) {
        this.context.keepOpenUntil(this.#drain(left));
      }
    }
  }

  /**
   * Lets the application handle a key-shared consumer's remaining messages, because no other consumer would receive
   * them. Then disconnects the consumer before more messages arrive.
   */
  async #drain(left: Promise<void>): Promise<void> {
    this.#consumers.following.end();
    this.#dispatcher.drain(left);
    const stopWaiting = delay(() => this.#dispatcher.stop("halt"), defaultCloseMs);
    await this.#dispatcher.idle();
    stopWaiting();
    this.#dispatcher.stop("halt");
    await this.#consumers.close();
  }

  /**
   * Waits for handlers and acknowledgements, then ends the streams. Brokers ignore acknowledgements that arrive after a
   * stream has ended.
   */
  async #finish(timeoutMs: number): Promise<void> {
    const endsAt = now() + timeoutMs;
    await this.#waitForHandlers(timeoutMs);
    this.#dispatcher.stop("halt");
    const flushed = this.#consumers.each((one) => one.flush());
    await waitFor(flushed, Math.max(stepMs, endsAt - now()));
    const closed = this.#consumers.close();
    this.#dispatcher.abortResumeSignal();
    await waitFor(closed, stepMs);
    this.#dispatcher.releaseClaims();
    await this.#leave();
    this.context.open.delete(this);
    this.context.cluster.stalls.unwatch(this);
  }

  /** Waits for the messages in flight. Aborts their handlers shortly before the timeout, to give them time to stop. */
  async #waitForHandlers(timeoutMs: number): Promise<void> {
    const dispatcher = this.#dispatcher;
    let aborted: InFlightMessage<T>[] = [];
    const cancelAbort = expireAfter(
      () => {
        aborted = dispatcher.awaited().filter(({ isStopping }) => !isStopping);
        dispatcher.abort();
      },
      Math.max(timeoutMs - stepMs, 0.9 * timeoutMs),
    );
    const cancelTimeout = expireAfter(() => dispatcher.onShutdownTimeout(), timeoutMs);
    await waitFor(dispatcher.idle(), timeoutMs);
    cancelAbort();
    cancelTimeout();
    warnOfClose(this.events, aborted, this.options.subscription, timeoutMs);
  }

  async #leave(): Promise<void> {
    this.#cancels?.close();
    await this.temporary?.delete();
  }
}
