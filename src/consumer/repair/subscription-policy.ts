import type { FailurePolicy } from "../../admin/admin.ts";
import { isDanubeError } from "../../errors.ts";
import { needsRepairs, type RepairContext } from "./context.ts";

/**
 * The failure policy for new subscriptions. It replaces the broker's default policy, which stops a subscription after
 * six failed deliveries of one message. On Danube 0.16 and earlier, a long-running handler can reach that limit.
 */
const lenientPolicy = { ackTimeoutMs: 10 * 60_000, maxRedeliveryCount: 1_000_000 };

/**
 * A subscription's failure policy, which brokers read when the first consumer connects. Every subscription has
 * one, so it also shows whether the subscription exists.
 */
export class SubscriptionPolicy {
  /** Whether the next Subscribe call creates the subscription. */
  isNew = false;
  /** Whether the subscription may have existed before its topic was loaded. */
  isResumed = false;
  readonly #context: RepairContext;
  #policy: Partial<FailurePolicy> | undefined;
  #isLoaded = false;

  constructor(context: RepairContext) {
    this.#context = context;
  }

  /** Whether `load` has found or set a policy. None can be set on a non-reliable topic. */
  isKnown(): boolean {
    return this.#policy !== undefined;
  }

  ackTimeoutMs(): number | undefined {
    return this.#policy?.ackTimeoutMs;
  }

  /** Reads the policy, or sets one if the subscription needs it. Does nothing once it has succeeded. */
  async load(signal: AbortSignal): Promise<void> {
    if (!this.#isLoaded) {
      await this.refresh();
      this.isResumed = this.isKnown();
      this.isNew = !this.isKnown();
      if (this.isNew && (await needsRepairs(this.#context, signal))) {
        await this.#set(lenientPolicy);
      }
      this.#isLoaded = true;
    }
  }

  /** Reads the policy, and resolves with whether the broker has one. */
  async refresh(): Promise<boolean> {
    const { admin, options } = this.#context;
    const stored = await admin.subscriptions.failurePolicy(options.topicName, options.subscription);
    this.#policy = stored ?? this.#policy;
    return stored !== undefined;
  }

  /** Sets the policy again if it was deleted with the subscription. */
  async restore(): Promise<void> {
    if (!(await this.refresh()) && this.#policy) {
      await this.#set(this.#policy);
    }
  }

  async #set(policy: Partial<FailurePolicy>): Promise<void> {
    const { admin, options } = this.#context;
    try {
      await admin.subscriptions.setFailurePolicy(options.topicName, options.subscription, policy);
      this.#policy = policy;
    } catch (error) {
      if (!isDanubeError(error) || error.code !== "DISPATCH_MISMATCH") {
        throw error;
      }
    }
  }
}
