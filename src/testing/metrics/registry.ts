/** The metrics that show a backlog. Real brokers export about 30 more. */
const metricTypes = {
  topic_messages_in_total: "counter",
  topic_active_producers: "gauge",
  topic_active_subscriptions: "gauge",
  consumer_messages_out_total: "counter",
  subscription_redelivery_total: "counter",
  subscription_active_consumers: "gauge",
  subscription_lag_messages: "gauge",
} as const;

type MetricName = keyof typeof metricTypes;

export interface Labels {
  readonly topic?: string;
  readonly subscription?: string;
}

/**
 * The metrics of a broker process. A labeled series appears at its first update, and stays until the process ends, even
 * if its topic moves or its subscription is deleted.
 */
export class MetricsRegistry {
  readonly #broker: string;
  /** The values by metric, and then by the text of their labels. */
  readonly #values = new Map<MetricName, Map<string, number>>();

  constructor(brokerId: string) {
    this.#broker = brokerId;
    this.reset();
  }

  add(name: MetricName, labels: Labels, amount = 1): void {
    this.set(name, labels, (this.#values.get(name)?.get(this.#format(labels)) ?? 0) + amount);
  }

  set(name: MetricName, labels: Labels, value: number): void {
    this.#values.get(name)?.set(this.#format(labels), value);
  }

  /** Emulates a restart. Real brokers register each metric with only their own label. */
  reset(): void {
    for (const name of Object.keys(metricTypes) as MetricName[]) {
      this.#values.set(name, new Map([[this.#format({}), 0]]));
    }
  }

  /** Returns the Prometheus text format. */
  render(): string {
    return Array.from(this.#values, ([name, series]) => {
      const lines = Array.from(series, ([labels, value]) => `danube_${name}{${labels}} ${value}\n`);
      return `# TYPE danube_${name} ${metricTypes[name]}\n${lines.join("")}\n`;
    }).join("");
  }

  #format(labels: Labels): string {
    return Object.entries({ broker: this.#broker, ...labels })
      .map(([name, value]) => `${name}="${value.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`)
      .join(",");
  }
}
