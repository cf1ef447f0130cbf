import { explainConsumerStall, getSubscriptionFailurePolicy } from "../../gen/danube_admin/danube_admin_wire.ts";
import { confirmedLag, estimatedLag } from "../backlog/estimate.ts";
import { maxPageBytes, sampleTopic, type TopicSample } from "../backlog/metrics-page.ts";
import { resolveMetricsUrls } from "../backlog/metrics-urls.ts";
import { parseTopicOrPartition } from "../cluster/names/topic-name.ts";
import { hasStoredCursor, listedNameOf, toDiagnosis } from "../cluster/operations/topic-admin.ts";
import { closedError, DanubeError } from "../errors.ts";
import { checkOptions } from "../lib/check.ts";
import { withDetails } from "../lib/error-details.ts";
import { sleep } from "../lib/timers.ts";
import { errorMessage } from "../lib/user-callbacks.ts";
import { httpGet } from "../transport/dial/http1-get.ts";
import { dial } from "../transport/tables/node.ts";
import type { Admin, AdminSubscriptions, PartitionBacklog, TopicDescription } from "./admin.ts";
import { advertisedMetricsUrl } from "./admin-address.ts";
import { isLegacyBroker } from "./broker-version.ts";
import type { AdminCalls } from "./calls.ts";
import type { ResolvedAdminOptions } from "./options.ts";
import { type OwnerAccess, resolveOwners } from "./owners.ts";

/** Brokers update the lag every 500 ms, so they have done so between two readings that are this far apart. */
const readingIntervalMs = 1_000;

/** Two readings of a partition's metrics. They are `undefined` if its owner's page does not show it. */
type Readings = readonly [before: TopicSample | undefined, after: TopicSample | undefined];

/** The owner's figure for each subscription. It is only an upper bound if `isExact` is false. */
type ReportedBacklogs = ReadonlyMap<string, ReportedBacklog>;
type ReportedBacklog = { readonly backlog: number; readonly isExact: boolean };

export function createBacklogQuery(
  calls: AdminCalls,
  admin: Pick<Admin, "topics" | "brokers"> & { subscriptions: Pick<AdminSubscriptions, "failurePolicy"> },
  { proxy, timeoutMs, mapBrokerUrl = String }: ResolvedAdminOptions,
): AdminSubscriptions["backlog"] {
  const { closed } = calls.clientApi;

  async function fetchPage(url: string): Promise<string> {
    const limits = { connectTimeoutMs: timeoutMs / 2, responseTimeoutMs: timeoutMs, maxBytes: maxPageBytes };
    try {
      return await httpGet(dial, url, { ...limits, proxy, signal: closed });
    } catch (cause) {
      const problem = `cannot read broker metrics at ${url}: ${errorMessage(cause)}`;
      const error = new DanubeError("UNAVAILABLE", `${problem}; set "metrics" to use another URL`, { cause });
      throw closed.aborted ? closedError("the admin client") : withDetails(error, { options: ["metrics"] });
    }
  }

  async function readMetrics({ partitions }: TopicDescription, given?: string[]): Promise<Map<string, Readings>> {
    const brokers = await admin.brokers.list();
    // A standalone broker lists no owners.
    const standalone = brokers.length === 1 ? brokers[0]?.id : undefined;
    const owned = partitions.flatMap(({ topic, broker = standalone }) =>
      broker === undefined ? [] : { topic, broker },
    );
    const owners = brokers.filter(({ id }) => owned.some(({ broker }) => broker === id));
    const urls =
      given ?? owners.flatMap((broker) => advertisedMetricsUrl(broker) ?? []).map((url) => mapBrokerUrl(url));
    if (urls.length === 0 && owners.length > 0) {
      const fix =
        "start them with --prom-exporter HOST:PORT, or in a cluster, set ports.prometheus in their configuration";
      throw new DanubeError("UNSUPPORTED", `cannot read backlogs: the brokers serve no metrics; ${fix}`);
    }
    const pages = await Promise.allSettled(urls.map(fetchPage));
    const before = pages.map((page) => (page.status === "fulfilled" ? page.value : "")).join("\n");
    const reachable = urls.filter((_, i) => pages[i]?.status === "fulfilled");
    // The given URLs may include a broker that is down. That matters only if a partition is on none of the other pages.
    const failed = pages.find((page) => page.status === "rejected");
    if (failed && (reachable.length === 0 || owned.some(({ topic, broker }) => !sampleTopic(before, topic, broker)))) {
      throw failed.reason;
    }
    await sleep(readingIntervalMs, closed);
    const after = (await Promise.all(reachable.map(fetchPage))).join("\n");
    // A former owner keeps its last values, and an advertised loopback address may lead to another cluster.
    return new Map(
      owned.map(({ topic, broker }) => [
        topic,
        [sampleTopic(before, topic, broker), sampleTopic(after, topic, broker)],
      ]),
    );
  }

  async function queryOwners({
    topic,
    dispatch,
    subscriptions,
  }: TopicDescription): Promise<Map<string, ReportedBacklogs>> {
    const owners = dispatch === "reliable" ? await resolveOwners(calls, topic) : [];
    const backlogs = new Map<string, ReportedBacklogs>();
    for (const owner of owners) {
      const entries = subscriptions.map(async (subscription) => {
        const backlog = await queryBacklog(owner, subscription);
        return backlog ? [[subscription, backlog] as const] : [];
      });
      backlogs.set(owner.topic, new Map((await Promise.all(entries)).flat()));
    }
    return backlogs;
  }

  /** Brokers list a name only up to its first slash. Their metrics have the full names, but also deleted ones. */
  async function completeNames(
    { topic, dispatch, subscriptions }: TopicDescription,
    readings: Iterable<Readings>,
  ): Promise<string[]> {
    const known = new Set([...readings].flatMap(([, after]) => [...(after?.subscriptions.keys() ?? [])]));
    const lists = subscriptions.map(async (listed) => {
      let names = [...known].filter((name) => listedNameOf(name) === listed);
      if (dispatch === "reliable" && names.some((name) => name !== listed)) {
        const candidates = [...new Set([listed, ...names])];
        const policies = await Promise.all(candidates.map((name) => admin.subscriptions.failurePolicy(topic, name)));
        names = candidates.filter((_, i) => policies[i] !== undefined);
      }
      return names.length > 0 ? names.sort() : listed;
    });
    return (await Promise.all(lists)).flat();
  }

  return async (name, options = {}) => {
    const topic = parseTopicOrPartition(name);
    checkOptions("the options of backlog()", options, ["metrics"]);
    const urls = options.metrics === undefined ? undefined : resolveMetricsUrls(options.metrics);
    const description = await admin.topics.describe(topic);
    const hasCursors = !(await isLegacyBroker(calls, topic));
    const [metrics, cursors] = await Promise.allSettled([
      readMetrics(description, urls),
      hasCursors ? queryOwners(description) : undefined,
    ]);
    // One source is enough, unless the caller has asked for the other.
    if (metrics.status === "rejected" && (!hasCursors || urls || closed.aborted)) {
      throw metrics.reason;
    }
    if (metrics.status === "rejected" && cursors.status === "rejected") {
      throw cursors.reason;
    }
    const readings = metrics.status === "fulfilled" ? metrics.value : undefined;
    const reported = cursors.status === "fulfilled" ? cursors.value : undefined;
    return (await completeNames(description, readings?.values() ?? [])).flatMap((subscription) =>
      description.partitions.map(({ topic }) => ({
        topic,
        subscription,
        ...toFigures(description, subscription, readings?.get(topic), reported?.get(topic)?.get(subscription)),
      })),
    );
  };
}

async function queryBacklog(
  { topic, invoke }: OwnerAccess,
  subscription: string,
): Promise<ReportedBacklog | undefined> {
  const request = { topic, subscription };
  const { status, backlog } = toDiagnosis(await invoke(explainConsumerStall, request), subscription);
  if (status === "subscription_not_found") {
    return undefined;
  }
  // A listed name may be only the start of a name with a slash, for which the broker counts the whole log.
  const isExact =
    backlog === 0 ||
    (await invoke(getSubscriptionFailurePolicy, request)).failurePolicy !== undefined ||
    (await hasStoredCursor(invoke, topic, subscription));
  return { backlog, isExact };
}

function toFigures(
  { dispatch }: TopicDescription,
  subscription: string,
  readings: Readings | undefined,
  reported: ReportedBacklog | undefined,
): Omit<PartitionBacklog, "topic" | "subscription"> {
  const [before, after] = readings?.map((sample) => sample?.subscriptions.get(subscription)) ?? [];
  const published = readings?.[1]?.published;
  const backlog = reported?.isExact ? reported.backlog : before && after && confirmedLag(before, after);
  const estimates = [
    reported?.backlog,
    after && dispatch === "reliable" ? estimatedLag(before ?? after, after) : undefined,
  ].flatMap((n) => n ?? []);
  return {
    backlog,
    estimate: backlog ?? (estimates.length > 0 ? Math.min(...estimates) : undefined),
    published,
    delivered: published === undefined ? undefined : (after?.delivered ?? 0),
  };
}
