import { getSubscriptionFailurePolicy } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Admin, FailurePolicy } from "../admin/admin.ts";
import { toFailurePolicy } from "../admin/failure-policy.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { callOptionalAdmin, isAdminCallRefused } from "../cluster/operations/optional-admin.ts";
import { awaitAdmin } from "../cluster/operations/optional-query.ts";
import { isDanubeError } from "../errors.ts";
import { now } from "../lib/time.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";

type PolicyOptions = Pick<ResolvedSubscribeOptions, "admin" | "subscription" | "createTimeoutMs">;

interface Reading {
  readonly startedAt: number;
  readonly result: Promise<FailurePolicy | undefined>;
}

/**
 * Reads the failure policy of a subscription, which each partition has for itself. It uses the `admin` option if that is
 * set, and otherwise asks the owner over the messaging connection.
 */
export class FailurePolicies {
  readonly #cluster: Cluster;
  readonly #options: PolicyOptions;
  #readings: Map<string, Reading> | undefined;
  #latest: Map<string, FailurePolicy | undefined> | undefined;
  #isAdminRefused = false;

  constructor(cluster: Cluster, options: PolicyOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Returns the policy that was last read successfully, however long ago. */
  latest(topicName: string): FailurePolicy | undefined {
    return this.#latest?.get(topicName);
  }

  /** Whether this client may not read the policy. `read` then makes no call. */
  isRefused(topicName: string): boolean {
    return this.#options.admin
      ? this.#isAdminRefused
      : isAdminCallRefused(this.#cluster, topicName, getSubscriptionFailurePolicy);
  }

  /**
   * Reads the policy of a topic or partition, or returns the result of a call that started within `maxAgeMs`. Never
   * rejects: resolves with `undefined` if there is no policy, as on a non-reliable topic, or if the call failed.
   */
  read(topicName: string, maxAgeMs: number, signal?: AbortSignal): Promise<FailurePolicy | undefined> {
    this.#readings ??= new Map();
    let reading = this.#readings.get(topicName);
    if (!reading || now() - reading.startedAt >= maxAgeMs) {
      reading = { startedAt: now(), result: this.#fetch(topicName, signal) };
      this.#readings.set(topicName, reading);
    }
    return reading.result;
  }

  async #fetch(topicName: string, signal = this.#cluster.closed): Promise<FailurePolicy | undefined> {
    const { admin } = this.#options;
    const policy = await (admin ? this.#askAdmin(admin, topicName, signal) : this.#askOwner(topicName, signal));
    if (policy) {
      this.#latest ??= new Map();
      this.#latest.set(topicName, policy);
    }
    return policy;
  }

  async #askOwner(topic: string, signal: AbortSignal): Promise<FailurePolicy | undefined> {
    const request = { topic, subscription: this.#options.subscription };
    const response = await callOptionalAdmin(this.#cluster, topic, getSubscriptionFailurePolicy, request, signal);
    return response?.failurePolicy && toFailurePolicy(response.failurePolicy);
  }

  async #askAdmin(admin: Admin, topicName: string, signal: AbortSignal): Promise<FailurePolicy | undefined> {
    const { subscription, createTimeoutMs } = this.#options;
    if (this.#isAdminRefused) {
      return undefined;
    }
    try {
      const query = admin.subscriptions.failurePolicy(topicName, subscription);
      return await awaitAdmin(admin, query, createTimeoutMs, signal);
    } catch (error) {
      this.#isAdminRefused ||= isDanubeError(error) && error.code === "PERMISSION_DENIED";
      if (!signal.aborted) {
        const problem = `failed to read the failure policy of subscription ${subscription}`;
        this.#cluster.events.warn("ADMIN_FAILED", `${topicName}: ${problem}: ${errorText(error)}`);
      }
      return undefined;
    }
  }
}
