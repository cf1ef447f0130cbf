import { brokerLimit } from "../../backlog/estimate.ts";
import type { TopicProducer } from "../setup/registration.ts";
import type { SubscriptionBacklog } from "../types.ts";
import { type GateState, type Grant, type GrantSource, idleGrant, unreadGrant } from "./grant.ts";
import { type MetricsSettings, MetricsSource } from "./metrics-source.ts";
import { pauseAt, SendPolicy, type SendPolicyOptions } from "./send-policy.ts";

export { MetricsReader } from "./metrics-reader.ts";

/** During an upgrade, the topic may yet move to an old broker. */
const newBrokerIdleMs = 10_000;

export interface PartitionMonitorOptions extends MetricsSettings, SendPolicyOptions {
  readonly topicProducer: TopicProducer;
  /** Called while an old broker's backlog is invisible, and may soon overflow. Set if the caller counts on the wait. */
  readonly onInvisible: ((reason: string) => void) | undefined;
}

/** Turns the readings of a partition's current owner into grants. */
export class PartitionMonitor implements GrantSource {
  readonly #options: PartitionMonitorOptions;
  #owner: { readonly producerId: bigint; readonly source: MetricsSource } | undefined;
  #page: { readonly url: string; readonly policy: SendPolicy } | undefined;
  /** Number of sends that had started at the latest reading. */
  #startedAtReading = 0;

  constructor(options: PartitionMonitorOptions) {
    this.#options = options;
  }

  async request(state: GateState, defer: () => Promise<void> | undefined): Promise<Grant> {
    const { topicProducer, reader, onInvisible } = this.#options;
    const { acknowledged, settled } = state;
    const { requestCount } = reader;
    await defer();
    const producer = topicProducer.current();
    if (!producer) {
      // The sends look for the new owner.
      return unreadGrant;
    }
    // A broker keeps a producer's ID for as long as the topic stays loaded.
    if (this.#owner?.producerId !== producer.producerId) {
      this.#owner = { producerId: producer.producerId, source: new MetricsSource(this.#options, producer.owner) };
      this.#page = undefined;
    }
    const { source } = this.#owner;
    const reading = await source.read(requestCount, acknowledged, state);
    if (typeof reading === "string") {
      if (source.version === "old" && state.started - this.#startedAtReading >= pauseAt) {
        onInvisible?.(reading);
      }
      // Asking again is cheap, and a retry in the background may soon have found the page.
      return idleGrant(source.version === "new" ? newBrokerIdleMs : 0);
    }
    this.#startedAtReading = state.started;
    if (this.#page?.url !== reading.url) {
      this.#page = { url: reading.url, policy: new SendPolicy(this.#options) };
    }
    return this.#page.policy.decide(reading, state, state.started - settled);
  }

  giveUp(reason: string, released: number): void {
    this.#page?.policy.giveUp(reason, released);
  }

  backlogs(): SubscriptionBacklog[] {
    const { topic } = this.#options.topicProducer;
    return Array.from(this.#page?.policy.subscriptions ?? [], ({ name, estimate, isLimiting }) => {
      return { topic, subscription: name, messages: Math.min(brokerLimit, estimate.size), isWaiting: isLimiting };
    });
  }
}
