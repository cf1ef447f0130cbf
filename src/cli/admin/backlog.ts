import type { Admin, BrokerSummary } from "../../admin/admin.ts";
import { adminAddressOf } from "../../admin/admin-address.ts";
import { DanubeError } from "../../errors.ts";
import { sleep } from "../../lib/timers.ts";

/** The backlog of a subscription in one topic or partition. */
export interface Backlog {
  topic: string;
  subscription: string;
  /** Number of messages in the backlog, or `null` if the broker's metrics do not establish it. */
  backlog: number | null;
  /** Number of messages that the owner has accepted since it started. */
  published: number | null;
  /** Number of messages that the owner has delivered to the subscription since it started, without redeliveries. */
  delivered: number | null;
}

interface Sample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** One subscription's metrics at one time. */
interface Reading {
  readonly lag: number | undefined;
  readonly published: number;
  readonly delivered: number;
}

/** Brokers update the lag every 500 ms, so they have done so between two readings that are this far apart. */
const readingIntervalMs = 1_000;
/** How many unacknowledged messages a subscription can have, unless the broker is configured otherwise. */
const defaultWindowSize = 10;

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
      "cannot read backlogs: the brokers do not expose metrics; start them with --prom-exporter HOST:PORT, or in a cluster, set ports.prometheus in their configuration; the embedded broker has no metrics",
    );
  }
  const scrape = async () =>
    (await Promise.all(urls.map((url) => fetchMetrics(url, options.timeoutMs)))).flatMap(parseSamples);
  const earlier = await scrape();
  await sleep(readingIntervalMs);
  const later = await scrape();
  return subscriptions.flatMap((subscription) =>
    partitions.map(({ topic, broker: owner }) => {
      // A former owner keeps reporting its last values, and is queried if it owns another partition.
      const nonOwners = brokers.filter(({ id }) => owner !== undefined && id !== owner);
      const isRelevant = ({ labels }: Sample) =>
        labels["topic"] === topic &&
        (labels["subscription"] ?? subscription) === subscription &&
        !nonOwners.some(({ id }) => id === labels["broker"]);
      const before = toReading(earlier.filter(isRelevant));
      const after = toReading(later.filter(isRelevant));
      const backlog = before && after ? confirmedLag(before, after) : null;
      return { topic, subscription, backlog, published: after?.published ?? null, delivered: after?.delivered ?? null };
    }),
  );
}

/**
 * Returns the broker's lag if its message counters confirm it. The lag alone is often wrong: it is 0 until the first
 * acknowledgement since the topic was loaded, counts skipped messages for good, and can keep an outdated value. The
 * counters alone cannot tell either, because they start with the broker, and not with the subscription.
 */
function confirmedLag(before: Reading, after: Reading): number | null {
  const { lag } = after;
  // Only more deliveries than the window holds show that the subscription acknowledges.
  if (lag === undefined || (lag === 0 && after.delivered <= defaultWindowSize)) {
    return null;
  }
  const min = before.published - after.delivered;
  const max = after.published - before.delivered + defaultWindowSize;
  return lag >= min && lag <= max ? lag : null;
}

/** Returns `undefined` if the owner's metrics were not read. A counter is absent until its first increment. */
function toReading(samples: readonly Sample[]): Reading | undefined {
  if (samples.length === 0) {
    return undefined;
  }
  const read = (metric: string) => samples.find(({ name }) => name === metric)?.value;
  const deliveries = read("danube_consumer_messages_out_total") ?? 0;
  return {
    lag: read("danube_subscription_lag_messages"),
    published: read("danube_topic_messages_in_total") ?? 0,
    delivered: deliveries - (read("danube_subscription_redelivery_total") ?? 0),
  };
}

/**
 * Returns the metrics URLs of the brokers that currently own the topic, because a former owner may report stale values.
 * If the owner is unknown, as in standalone mode, returns the URLs of all brokers.
 */
function metricsUrls(brokers: readonly BrokerSummary[], ownerIds: readonly (string | undefined)[]): string[] {
  return brokers
    .filter(
      ({ id, metricsAddress }) => metricsAddress !== "" && (ownerIds.includes(id) || ownerIds.includes(undefined)),
    )
    .map(
      ({ url, metricsAddress }) => `http://${adminAddressOf({ adminAddr: metricsAddress, brokerAddr: url })}/metrics`,
    );
}

async function fetchMetrics(url: string, timeoutMs: number): Promise<string> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
    if (!response.ok) {
      throw new Error(`HTTP ${response.status}`);
    }
    return await response.text();
  } catch (error) {
    const { message, cause } = error as Error;
    const reason = cause instanceof Error ? cause.message : message;
    const problem = `cannot read broker metrics at ${url}: ${reason}`;
    throw new DanubeError("UNAVAILABLE", `${problem}; pass --metrics to use another URL`, { cause: error });
  }
}

/** Parses the labeled samples of the Prometheus text format. */
function parseSamples(metrics: string): Sample[] {
  return metrics.split("\n").flatMap((line) => {
    const [, name = "", labels, value] = /^(\w+)\{(.*)\}\s+(\S+)/.exec(line) ?? [];
    if (labels === undefined) {
      return [];
    }
    const labelPairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, key = "", text = ""]) => [
      key,
      text.replace(/\\(.)/g, (_, escaped: string) => (escaped === "n" ? "\n" : escaped)),
    ]);
    return [{ name, labels: Object.fromEntries(labelPairs), value: Number(value) }];
  });
}
