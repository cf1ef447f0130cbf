// Makes producers wait for their consumers on Danube 0.16 and earlier, which skip messages beyond a small backlog.
// See "Waiting for consumers" in docs/contributing/design.md.

import { conventionalMetricsUrl, resolveMetricsUrls } from "../../backlog/metrics-urls.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Dial } from "../../transport/dial/byte-stream.ts";
import type { CreateGate, GatedProducer, GateProvider } from "../pipeline/send-gate.ts";
import { BacklogGate } from "./backlog-gate.ts";
import type { GrantSource } from "./grant.ts";
import type { MetricsReader, PartitionMonitorOptions } from "./partition-monitor.ts";

/** The options of `connect` that apply to metrics. */
export interface MetricsOptions {
  readonly metrics: string | readonly string[] | false | undefined;
  readonly proxy: string | undefined;
  readonly mapBrokerUrl: ((url: string) => string) | undefined;
}

/** A command may have to load the admin client first, and has no caller that a wait would hold up. */
const maxDiscoveryWaitMs = { default: 500, bulk: 5_000 };

/** Throws a `TypeError` if the `metrics` option is invalid. */
export function createGateProvider(dial: Dial, cluster: Cluster, options: MetricsOptions): GateProvider {
  const { proxy, mapBrokerUrl } = options;
  const metrics =
    options.metrics === undefined || options.metrics === false ? options.metrics : resolveMetricsUrls(options.metrics);
  let reader: MetricsReader | undefined;

  /** Loads the code at the first reading, which most short-lived processes never need. */
  function createLazyMonitor(monitorOptions: Omit<PartitionMonitorOptions, "reader">): GrantSource {
    let monitor: GrantSource | undefined;
    return {
      async request(state, defer) {
        if (!monitor) {
          const { MetricsReader, PartitionMonitor } = await import("./partition-monitor.ts");
          reader ??= new MetricsReader(dial, proxy, cluster.closed);
          monitor = new PartitionMonitor({ ...monitorOptions, reader });
        }
        return monitor.request(state, defer);
      },
      giveUp: (reason, released) => monitor?.giveUp(reason, released),
      backlogs: () => monitor?.backlogs() ?? [],
    };
  }

  function gatesOf(producer: GatedProducer): CreateGate {
    const { topic, subscriptions = [], admin, bulk } = producer.options;
    const shared = {
      cluster,
      metrics,
      mapBrokerUrl,
      listBrokers: bulk?.listBrokers ?? (admin && (() => admin.brokers.list())),
      maxDiscoveryWaitMs: maxDiscoveryWaitMs[bulk ? "bulk" : "default"],
      listed: subscriptions.map(({ name }) => name),
      isBulk: bulk !== undefined,
      onInvisible: bulk || metrics ? warnOfInvisibleBacklog : undefined,
    };
    let hasWarned = false;

    function warnOfInvisibleBacklog(reason: string): void {
      if (!hasWarned) {
        hasWarned = true;
        const problem = `cannot see the backlog of ${topic} (${reason}), so sends do not wait for its consumers`;
        const fix = `start the broker with --prom-exporter, and pass that address as "metrics"`;
        const message = `${problem}, and a subscription that falls 256 messages behind loses some; ${fix}`;
        cluster.events.warn("BACKLOG_UNKNOWN", message, { options: ["metrics"] });
      }
    }

    return (topicProducer, sender) => {
      function onGiveUp(subscription: string, backlog: number, reason: string): void {
        const problem = `subscription ${subscription} is about ${backlog} messages behind in ${topicProducer.topic}, and loses messages beyond 256`;
        const fix = "start or speed up its consumers, or delete it if it is unused";
        if (bulk) {
          gate.fail(`${problem}; stopped waiting for it, because ${reason}; ${fix}`);
        } else {
          cluster.events.warn("SLOW_CONSUMER", `${problem}; sends no longer wait for it, because ${reason}; ${fix}`);
        }
      }
      const gate = new BacklogGate(producer, sender, createLazyMonitor({ ...shared, topicProducer, onGiveUp }));
      return gate;
    };
  }

  function mayFindMetrics({ options: { admin }, topicProducers }: GatedProducer): boolean {
    const isConventional = topicProducers.some(
      ({ state }) => state.last && conventionalMetricsUrl(state.last.owner.target.url),
    );
    return metrics === undefined ? admin !== undefined || isConventional : metrics !== false;
  }

  // A bulk command warns if it cannot see the backlog.
  return (producer) => (producer.options.bulk || mayFindMetrics(producer) ? gatesOf(producer) : undefined);
}
