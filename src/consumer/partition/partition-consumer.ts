import {
  HealthCheckResponse_ClientStatus as ClientStatus,
  HealthCheckRequest_ClientType as ClientType,
  healthCheck,
  nack,
  subscribe,
} from "../../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { CallOptions } from "../../cluster/connections/broker-client.ts";
import { brokerUrlOf, targetKey } from "../../cluster/connections/connection-pool.ts";
import { atOwner } from "../../cluster/routing/owner-retry.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { DanubeError } from "../../errors.ts";
import { withDetails } from "../../lib/error-details.ts";
import { checkCommandQueue } from "../../protocol/blocked-subscription.ts";
import { extendLease } from "../../protocol/extend-visibility.ts";
import { knowsExtendVisibility, knowsKeyShared } from "../../protocol/feature-probes.ts";
import { isNonReliable } from "../../protocol/is-non-reliable.ts";
import { hasSubscription } from "../../protocol/subscription-probe.ts";
import { hasConnectedConsumer, positionOf } from "../../protocol/subscription-queries.ts";
import { wireTypes } from "../../protocol/subscription-type.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { type ConsumerCall, judgeConsumer } from "../errors.ts";
import { Acknowledger } from "./acknowledger.ts";
import { silenceOf } from "./broker-liveness.ts";
import { type ConsumerRef, type ConsumerStreamListener, openConsumerStream } from "./consumer-stream.ts";
import { FailoverWatch } from "./failover-watcher.ts";
import type { Driver, PartitionConsumer, PartitionOptions } from "./ports.ts";
import { ReplicaCheck } from "./replica-check.ts";
import { Session } from "./session.ts";
import { monitorOf } from "./stream-monitor.ts";
import { TokenOutageGuard } from "./token-outage-guard.ts";
import { rulesFor } from "./workarounds/index.ts";

export function createPartitionConsumer(cluster: Cluster, options: PartitionOptions): PartitionConsumer {
  return new BrokerDriver(cluster, options).session;
}

/** Performs the broker calls for a session. All decisions are made by the session. */
class BrokerDriver implements Driver {
  readonly session: Session;
  readonly events: Driver["events"];
  readonly disconnected: AbortSignal;
  readonly #cluster: Cluster;
  readonly #stopNeeding: () => void;
  readonly #failoverWatch: FailoverWatch;
  #acknowledger: Acknowledger | undefined;
  /** The name of the call in flight, which is needed to classify a failure. */
  #call: ConsumerCall = "Subscribe";

  constructor(cluster: Cluster, options: PartitionOptions) {
    this.events = cluster.events;
    this.disconnected = cluster.closed;
    this.#cluster = cluster;
    this.#stopNeeding = cluster.ownership.need(options.topicName);
    const rules = rulesFor(options.type, options.isDisposable).concat(
      new TokenOutageGuard(cluster.tokenOutage),
      new ReplicaCheck(),
    );
    this.session = new Session(options, this, rules);
    this.#failoverWatch = new FailoverWatch(cluster, this.session);
  }

  atOwner<T>(work: (owner: Owner) => Promise<T>, signal: AbortSignal) {
    const { topicName: topic, type } = this.session.options;
    const { brokers, outages } = this.#cluster;
    // From here on, the lookups follow the topic.
    this.#failoverWatch.stop();
    const call = async (owner: Owner) => {
      this.#call = "Subscribe";
      if (!owner.assigned) {
        throw new CallFailure("refused", `no broker currently serves ${topic}`);
      }
      // Older brokers reject the key-shared type only for a new subscription. An existing subscription would silently
      // behave as a shared one.
      if (type === "key-shared" && !(await knowsKeyShared(brokers, owner.target, this.#limits(signal)))) {
        const words = `${owner.target.url} does not support key-shared subscriptions (requires Danube 0.12 or later)`;
        const message = `${words}; set "type" to exclusive and use "partitions" to divide the partitions among processes`;
        throw withDetails(new DanubeError("UNSUPPORTED", message), { options: ["type", "partitions"] });
      }
      return work(owner);
    };
    const judge = (reason: unknown, owner?: Owner) => judgeConsumer(owner ? this.#call : "TopicLookup", reason, topic);
    const onRetry = (error: DanubeError) => this.session.onRetry(error);
    return atOwner(this.#cluster, { topic, signal, call, judge, onRetry }).finally(outages.trying(0));
  }

  async subscribe(owner: Owner, consumerName: string, signal?: AbortSignal) {
    const { topicName, subscription, type, keys = [] } = this.session.options;
    const request = { topicName, consumerName, subscription, subscriptionType: wireTypes[type], keyFilters: [...keys] };
    this.#call = "Subscribe";
    const { consumerId } = await this.#cluster.brokers.unary(owner.target, subscribe, request, this.#limits(signal));
    return { owner, consumerId };
  }

  receive(consumer: ConsumerRef, listener: ConsumerStreamListener, signal: AbortSignal) {
    this.#call = "ReceiveMessages";
    return this.#watched(consumer.owner, signal, (signal) =>
      openConsumerStream(this.#cluster, consumer, listener, signal),
    );
  }

  async isOwner({ target }: Owner, signal: AbortSignal) {
    const found = await this.#cluster.ownership.owner(this.session.options.topicName, signal);
    return found.assigned && targetKey(found.target) === targetKey(target);
  }

  forgetOwner(owner: Owner, error: DanubeError) {
    this.#cluster.ownership.forget(owner, error);
  }

  silenceOf({ target }: Owner) {
    return silenceOf(this.#cluster.brokers, target);
  }

  failoverOf(owner: Owner) {
    return this.#failoverWatch.failureOf(owner);
  }

  async isAlive({ owner, consumerId: id, call }: ConsumerRef, signal: AbortSignal) {
    const target = call?.probe ?? owner.target;
    const request = { client: ClientType.Consumer, id };
    const { status } = await this.#watched(owner, signal, (signal) =>
      this.#cluster.brokers.unary(target, healthCheck, request, this.#limits(signal)),
    );
    return status === ClientStatus.OK;
  }

  isConnected(owner: Owner, signal: AbortSignal) {
    const { topicName, subscription } = this.session.options;
    return this.#watched(owner, signal, (signal) =>
      hasConnectedConsumer(this.#cluster.brokers, owner.target, topicName, subscription, this.#limits(signal)),
    );
  }

  isLoaded({ target }: Owner, signal: AbortSignal) {
    const { topicName, subscription } = this.session.options;
    return hasSubscription(this.#cluster.brokers, target, topicName, subscription, this.#limits(signal));
  }

  commandQueue({ target }: Owner, signal: AbortSignal) {
    const { topicName: topic, subscription } = this.session.options;
    return checkCommandQueue(this.#cluster, { target, topic, signal }, subscription);
  }

  async isReliable({ target }: Owner, signal: AbortSignal) {
    return !(await isNonReliable(this.#cluster.brokers, target, this.session.options.topicName, this.#limits(signal)));
  }

  position({ target }: Owner, signal: AbortSignal) {
    const { topicName, subscription } = this.session.options;
    return positionOf(this.#cluster.brokers, target, topicName, subscription, this.#limits(signal));
  }

  async knows(owner: Owner, call: "Nack" | "ExtendVisibility", signal: AbortSignal) {
    return call === "Nack"
      ? (await this.isLoaded(owner, signal)) !== undefined
      : this.#watched(owner, signal, (signal) =>
          knowsExtendVisibility(this.#cluster.brokers, owner.target, this.#limits(signal)),
        );
  }

  extend(
    { target }: Owner,
    message: Pick<DeliveredMessage, "msgId">,
    ms: number,
    { signal, timeoutMs }: Partial<CallOptions>,
  ) {
    const { subscription } = this.session.options;
    return extendLease(this.#cluster.brokers, target, message, subscription, ms, this.#limits(signal, timeoutMs));
  }

  nack({ target }: Owner, { requestId, msgId }: DeliveredMessage, delayMs: number) {
    const request = { requestId, msgId, subscriptionName: this.session.options.subscription, delayMs: BigInt(delayMs) };
    return this.#cluster.brokers.unary(target, nack, { ...request, reason: "stop()" }, this.#limits());
  }

  acknowledge({ target }: Owner, message: DeliveredMessage, onConfirmed?: () => void) {
    const { topic, partition, subscription, onAcknowledge } = this.session.options;
    const { attributes } = message;
    const onEnd = onAcknowledge?.({ topic, partition, subscription, url: brokerUrlOf(target), attributes });
    this.#acknowledger ??= new Acknowledger(this.#cluster, this.session);
    this.#acknowledger.send(target, message, onEnd, onConfirmed);
  }

  async flush() {
    await this.#acknowledger?.flush();
  }

  monitor(isOn: boolean) {
    monitorOf(this.#cluster.brokers)[isOn ? "add" : "delete"](this.session);
  }

  close() {
    this.#stopNeeding();
    this.#failoverWatch.stop();
  }

  /** Runs a call that shows whether the owner responds. */
  #watched<T>(owner: Owner, signal: AbortSignal, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#failoverWatch.during(owner, signal, (signal) => this.silenceOf(owner).track(call(signal)));
  }

  #limits(signal?: AbortSignal, timeoutMs = this.#cluster.attemptTimeoutMs): CallOptions {
    return { timeoutMs, signal };
  }
}
