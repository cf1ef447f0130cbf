import type { Admin, BrokerSummary } from "../../admin/admin.ts";
import { adminAddressOf } from "../../admin/admin-address.ts";
import { DanubeError } from "../../errors.ts";

/** The backlog of a subscription in one topic or partition. */
export interface Backlog {
  topic: string;
  subscription: string;
  /** Number of messages in the backlog, or `null` if the broker does not report a backlog. */
  backlog: number | null;
}

interface BacklogOptions {
  /** Metrics URLs to use instead of the addresses that brokers advertise. */
  readonly metrics: readonly string[] | undefined;
  readonly mapBrokerUrl: ((url: string) => string) | undefined;
  readonly timeoutMs: number;
}

/** Reads the backlog of each subscription and partition from broker metrics, because the admin API does not list it. */
export async function readBacklogs(admin: Admin, topic: string, options: BacklogOptions): Promise<Backlog[]> {
  const { partitions, subscriptions } = await admin.topics.describe(topic);
  const brokers = await admin.brokers.list();
  const urls =
    options.metrics ??
    metricsUrls(
      brokers,
      partitions.map(({ broker }) => broker),
    ).map(options.mapBrokerUrl ?? String);
  if (urls.length === 0) {
    throw new DanubeError(
      "UNSUPPORTED",
      "cannot read backlogs: the brokers do not expose metrics; set ports.prometheus in the broker configuration",
    );
  }
  const known = (await Promise.all(urls.map((url) => fetchMetrics(url, options.timeoutMs)))).flatMap(backlogsIn);
  return subscriptions.flatMap((subscription) =>
    partitions.map((partition) => {
      const found = known.find((one) => one.topic === partition.topic && one.subscription === subscription);
      return { topic: partition.topic, subscription, backlog: found?.backlog ?? null };
    }),
  );
}

/**
 * Returns the metrics URLs of the brokers that currently own the topic, because a former owner may report stale values.
 * If the owner is unknown, as in standalone mode, returns the URLs of all brokers.
 */
function metricsUrls(brokers: readonly BrokerSummary[], serving: readonly (string | undefined)[]): string[] {
  return brokers
    .filter(({ id, metricsAddress }) => metricsAddress !== "" && (serving.includes(id) || serving.includes(undefined)))
    .map(
      ({ url, metricsAddress }) => `http://${adminAddressOf({ adminAddr: metricsAddress, brokerAddr: url })}/metrics`,
    );
}

async function fetchMetrics(url: string, timeoutMs: number): Promise<string> {
  try {
    const answer = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
    if (!answer.ok) {
      throw new Error(`HTTP ${answer.status}`);
    }
    return await answer.text();
  } catch (error) {
    const { message, cause } = error as Error;
    const why = cause instanceof Error ? cause.message : message;
    const problem = `cannot read broker metrics at ${url}: ${why}`;
    throw new DanubeError("UNAVAILABLE", `${problem}; pass --metrics to use another URL`, { cause: error });
  }
}

/** Extracts backlogs from metrics in the Prometheus text format. */
function backlogsIn(metrics: string): Backlog[] {
  return metrics.split("\n").flatMap((line) => {
    const [, labels, value] = /^danube_subscription_lag_messages\{(.*)\}\s+(\S+)/.exec(line) ?? [];
    if (labels === undefined) {
      return [];
    }
    const named = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, name = "", text = ""]) => [
      name,
      text.replace(/\\(.)/g, (_, escaped: string) => (escaped === "n" ? "\n" : escaped)),
    ]);
    const { topic = "", subscription = "" } = Object.fromEntries(named) as Record<string, string>;
    return [{ topic, subscription, backlog: Number(value) }];
  });
}
