import {
  describeTopic,
  explainConsumerStall,
  getSubscriptionDispatchConfig,
  getSubscriptionFailurePolicy,
  listSubscriptions,
  setSubscriptionDispatchConfig,
  setSubscriptionFailurePolicy,
} from "../../gen/danube_admin/danube_admin_wire.ts";
import type { FailurePolicy } from "../admin/admin.ts";
import { isBrokerDefault, raisedRedeliveries, toFailurePolicy } from "../admin/failure-policy.ts";
import { ownerInvokerOf } from "../admin/owner-invoker.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { createOptionalInvoker, refusalsOf } from "../cluster/operations/optional-admin.ts";
import { optionalTimeoutMs } from "../cluster/operations/optional-query.ts";
import { type BrokerDiagnosis, listedNameOf, toDiagnosis } from "../cluster/operations/topic-admin.ts";
import { type CursorCalls, createCursorCalls } from "../provisioning/cursors/cursor-calls.ts";
import type { RpcMethod } from "../wire/rpc.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";

type AdminOptions = Pick<ResolvedSubscribeOptions, "admin" | "subscription" | "createTimeoutMs">;

/**
 * The admin calls that a subscription can do without. They use the `admin` option if that is set, and otherwise the
 * messaging connection. `topic` is the name of a topic or partition.
 */
export class SubscriptionAdmin {
  readonly #cluster: Cluster;
  readonly #options: AdminOptions;

  constructor(cluster: Cluster, options: AdminOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Whether the `admin` option is set, which may be allowed the calls that this client is not. */
  get hasOwnClient(): boolean {
    return this.#options.admin !== undefined;
  }

  /** Resolves with `undefined` if there is no policy, as on a non-reliable topic. Rejects if the call fails. */
  async readPolicy(topic: string, signal: AbortSignal): Promise<FailurePolicy | undefined> {
    const { failurePolicy } = await this.#call(topic, getSubscriptionFailurePolicy, {}, signal);
    return failurePolicy && toFailurePolicy(failurePolicy);
  }

  /**
   * Gives the broker's default policy ample redeliveries, which also revives a subscription that it has blocked. Never
   * rejects: resolves with `false` if a call has failed.
   */
  async raiseDefaultPolicy(topic: string, signal: AbortSignal): Promise<boolean> {
    try {
      // On a topic with an intent, only an operator can have set that policy.
      const { intent } = await this.#call(topic, describeTopic, { name: topic }, signal);
      // Brokers have no conditional write, so the policy is read last.
      const policy = !intent && (await this.#call(topic, getSubscriptionFailurePolicy, {}, signal)).failurePolicy;
      if (policy && policy.maxRedeliveryCount !== raisedRedeliveries && isBrokerDefault(toFailurePolicy(policy))) {
        const failurePolicy = { ...policy, maxRedeliveryCount: raisedRedeliveries };
        await this.#call(topic, setSubscriptionFailurePolicy, { failurePolicy }, signal);
      }
      return true;
    } catch {
      return false;
    }
  }

  /** Never rejects: resolves with `undefined` if the call fails. `stored` is `undefined` if no window has been set. */
  readWindow(topic: string, signal: AbortSignal): Promise<{ stored: number | undefined } | undefined> {
    return this.#call(topic, getSubscriptionDispatchConfig, {}, signal).then(
      ({ dispatchConfig }) => ({ stored: dispatchConfig?.maxUnackedMessages }),
      () => undefined,
    );
  }

  /** Never rejects: resolves with `false` if the call fails. */
  writeWindow(topic: string, maxUnackedMessages: number, signal: AbortSignal): Promise<boolean> {
    return this.#call(topic, setSubscriptionDispatchConfig, { dispatchConfig: { maxUnackedMessages } }, signal).then(
      () => true,
      () => false,
    );
  }

  /** Never rejects: resolves with `undefined` if the call fails. */
  diagnose(topic: string, signal: AbortSignal): Promise<BrokerDiagnosis | undefined> {
    return this.#call(topic, explainConsumerStall, {}, signal).then(
      (response) => toDiagnosis(response, this.#options.subscription),
      () => undefined,
    );
  }

  /** Whether the owner lists the subscription, as it does any that exists. Rejects if the call fails. */
  async isListed(topic: string, signal: AbortSignal): Promise<boolean> {
    const { subscriptions } = await this.#call(topic, listSubscriptions, { name: topic }, signal);
    return subscriptions.includes(listedNameOf(this.#options.subscription));
  }

  cursorCalls(topic: string, signal: AbortSignal): CursorCalls {
    return createCursorCalls(this.#cluster, topic, ownerInvokerOf(this.#options.admin), signal);
  }

  isPolicyRefused(topic: string): boolean {
    return this.#isRefused(topic, getSubscriptionFailurePolicy);
  }

  isWindowRefused(topic: string): boolean {
    return (
      this.#isRefused(topic, getSubscriptionDispatchConfig) || this.#isRefused(topic, setSubscriptionDispatchConfig)
    );
  }

  #isRefused(topic: string, rpc: Pick<RpcMethod, "name">): boolean {
    return refusalsOf(this.#cluster, ownerInvokerOf(this.#options.admin)).has(topic, rpc);
  }

  #call<I, O>(topic: string, rpc: RpcMethod<I, O>, fields: Partial<I>, signal: AbortSignal): Promise<O> {
    const { admin, subscription, createTimeoutMs } = this.#options;
    const route = { admin: ownerInvokerOf(admin), timeoutMs: admin && optionalTimeoutMs(createTimeoutMs), signal };
    return createOptionalInvoker(this.#cluster, topic, route)(rpc, { topic, subscription, ...fields });
  }
}
