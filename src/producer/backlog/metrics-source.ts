import type { BrokerSummary } from "../../admin/admin.ts";
import { advertisedMetricsUrl } from "../../admin/admin-address.ts";
import { sampleTopic, type TopicSample } from "../../backlog/metrics-page.ts";
import { conventionalMetricsUrl } from "../../backlog/metrics-urls.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { now } from "../../lib/time.ts";
import { waitFor } from "../../lib/timeout.ts";
import { supportsExtendVisibility } from "../../protocol/feature-probes.ts";
import type { GateState } from "./grant.ts";
import type { MetricsPage, MetricsReader } from "./metrics-reader.ts";

/** The time after which a failed discovery is repeated, and a page that was not the owner's is tried again. */
const retryAfterMs = 60_000;

export interface MetricsSettings {
  readonly cluster: Cluster;
  readonly reader: MetricsReader;
  /** The `metrics` option of `connect`. */
  readonly metrics: readonly string[] | false | undefined;
  readonly mapBrokerUrl: ((url: string) => string) | undefined;
  readonly listBrokers: (() => Promise<BrokerSummary[]>) | undefined;
  /** How long sends wait for the broker's version and the admin API. */
  readonly maxDiscoveryWaitMs: number;
}

export interface Reading {
  readonly sample: TopicSample;
  readonly page: MetricsPage;
  readonly url: string;
  /** `false` until a guessed page has counted this producer's sends, because another broker may have the same topic. */
  readonly isTrusted: boolean;
}

/** Finds and reads the metrics of a partition's owner. It applies until that broker reloads the topic. */
export class MetricsSource {
  /** `"old"` means Danube 0.16 or earlier. Later versions are never read. */
  version: "old" | "new" | undefined;
  readonly #settings: MetricsSettings;
  readonly #owner: Owner;
  #advertisedUrl: string | undefined;
  #discoverAt = Number.NEGATIVE_INFINITY;
  #roundTripMs = 0;
  /** The first reading of the page in use. */
  #baseline: { readonly url: string; readonly published: number; readonly started: number } | undefined;
  #isTrusted = false;
  readonly #rejectedUntil = new Map<string, number>();

  constructor(settings: MetricsSettings, owner: Owner) {
    this.#settings = settings;
    this.#owner = owner;
  }

  /**
   * Resolves with a reading, or with the reason why there is none.
   *
   * @param after The reader's `requestCount` when the producer had `acknowledged` sends.
   */
  async read(after: number, acknowledged: number, counts: GateState): Promise<Reading | string> {
    await this.#discoverIfDue();
    let reason = this.#settings.metrics === false ? '"metrics" is false' : "the address of its metrics is unknown";
    for (const url of this.version === "old" ? this.#candidates() : []) {
      const page = await this.#settings.reader.read(url, after, this.#roundTripMs);
      if (typeof page === "string") {
        reason = page;
        continue;
      }
      const sample = sampleTopic(page.text, this.#owner.topic);
      if (sample?.hasProducer && this.#countsSends(url, sample, acknowledged, counts)) {
        return { sample, page, url, isTrusted: this.#isTrusted };
      }
      this.#rejectedUntil.set(url, now() + retryAfterMs);
      this.#baseline = undefined;
    }
    const [rejected] = this.#rejectedUntil.keys();
    return rejected === undefined ? reason : `${rejected} does not count this producer's messages`;
  }

  #candidates(): string[] {
    const { metrics } = this.#settings;
    const { target } = this.#owner;
    const guessed = target.behindProxy === undefined ? conventionalMetricsUrl(target.url) : undefined;
    const urls = metrics === undefined ? [this.#advertisedUrl, guessed] : metrics || [];
    // The page in use comes first, and then those on the owner's host.
    const rank = (url: string) => (url === this.#baseline?.url ? 0 : hostOf(url) === hostOf(target.url) ? 1 : 2);
    return [...new Set(urls)]
      .filter((url) => url !== undefined)
      .filter((url) => now() >= (this.#rejectedUntil.get(url) ?? 0))
      .sort((a, b) => (metrics ? rank(a) - rank(b) : 0));
  }

  /** Returns `false` if the page lacks sends that began after its first reading, and ended before this one. */
  #countsSends(url: string, { published }: TopicSample, acknowledged: number, { started }: GateState): boolean {
    if (this.#baseline?.url !== url) {
      this.#baseline = { url, published, started };
      this.#isTrusted = this.#settings.metrics !== undefined || url === this.#advertisedUrl;
    }
    const certainSends = acknowledged - this.#baseline.started;
    this.#isTrusted ||= certainSends > 0;
    return published - this.#baseline.published >= Math.max(0, certainSends);
  }

  /** Only the first discovery delays sends. One that takes too long still applies to later readings. */
  async #discoverIfDue(): Promise<void> {
    if (now() >= this.#discoverAt) {
      const isFirst = this.#discoverAt === Number.NEGATIVE_INFINITY;
      this.#discoverAt = Number.POSITIVE_INFINITY;
      const discovery = this.#discover().catch(() => (this.#discoverAt = now() + retryAfterMs));
      if (isFirst) {
        await waitFor(discovery, this.#settings.maxDiscoveryWaitMs);
      }
    }
  }

  async #discover(): Promise<void> {
    const { cluster, metrics, listBrokers, mapBrokerUrl = String } = this.#settings;
    const startedAt = now();
    const limits = { timeoutMs: cluster.attemptTimeoutMs, signal: cluster.closed };
    this.version = (await supportsExtendVisibility(cluster.brokers, this.#owner.target, limits)) ? "new" : "old";
    this.#roundTripMs = now() - startedAt;
    if (this.version === "old" && metrics === undefined && listBrokers) {
      const url = advertisedMetricsUrl(findBroker(await listBrokers(), this.#owner));
      this.#advertisedUrl = url && mapBrokerUrl(url);
    }
  }
}

function findBroker(brokers: readonly BrokerSummary[], { brokerUrl }: Owner): BrokerSummary | undefined {
  const addressOf = (url: string) => url.replace(/^\w+:\/\//, "");
  return brokers.length === 1 ? brokers[0] : brokers.find(({ url }) => addressOf(url) === addressOf(brokerUrl));
}

function hostOf(url: string): string {
  return new URL(url).hostname;
}
