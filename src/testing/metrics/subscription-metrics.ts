import type { Timers } from "../lib/timers.ts";
import type { Labels, MetricsRegistry } from "./registry.ts";

const heartbeatMs = 500;

/** What the heartbeat needs to know of a reliable subscription. */
export interface LagSource {
  /** Returns `undefined` if the gauge keeps its value. */
  lag(): number | undefined;
  /** Whether the subscription's work is stuck. A real heartbeat is part of that work. */
  isBlocked(): boolean;
}

/** Updates the metrics of one subscription. */
export class SubscriptionMetrics {
  readonly #registry: MetricsRegistry;
  readonly #labels: Labels;
  readonly #timers: Timers;
  #cancelHeartbeat: (() => void) | undefined;
  #overdueHeartbeat: (() => void) | undefined;

  constructor(registry: MetricsRegistry, labels: Labels, timers: Timers) {
    this.#registry = registry;
    this.#labels = labels;
    this.#timers = timers;
  }

  onDelivered(): void {
    this.#registry.add("consumer_messages_out_total", this.#labels);
  }

  /** Called in addition to `onDelivered`. */
  onRedelivered(isKeyShared: boolean): void {
    this.#registry.add("subscription_redelivery_total", isKeyShared ? {} : this.#labels);
  }

  /** Sets the lag gauge periodically, until `stopHeartbeat` is called. */
  startHeartbeat(source: LagSource): void {
    const setGauge = () => {
      this.#overdueHeartbeat = undefined;
      const lag = source.lag();
      if (lag !== undefined) {
        this.#registry.set("subscription_lag_messages", this.#labels, lag);
      }
    };
    this.#cancelHeartbeat = this.#timers.schedule(heartbeatMs, () => {
      this.#overdueHeartbeat = setGauge;
      if (!source.isBlocked()) {
        setGauge();
      }
      this.startHeartbeat(source);
    });
  }

  /** Called whenever the subscription's work proceeds. */
  runOverdueHeartbeat(): void {
    this.#overdueHeartbeat?.();
  }

  stopHeartbeat(): void {
    this.#cancelHeartbeat?.();
    this.#overdueHeartbeat = undefined;
  }
}
