import { maxPageBytes } from "../../backlog/metrics-page.ts";
import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import { errorMessage } from "../../lib/user-callbacks.ts";
import type { Dial } from "../../transport/dial/byte-stream.ts";
import { endpointOf } from "../../transport/dial/endpoint.ts";
import { httpGet } from "../../transport/dial/http1-get.ts";

/** How long sends may wait for a page. One that has responded before gets twice as long. */
const responseTimeoutMs = 1_000;
/** How long a firewall that drops packets may delay sends, in addition to two round trips. */
const firstConnectMs = 100;
/** The delays between retries. The first follows immediately, because it allows more time to connect. */
const retryDelaysMs = [0, 1_000, 4_000, 16_000, 60_000];
/** How long a page is kept for the partitions that have deferred their reading. */
const pageLifetimeMs = 1_000;

export interface MetricsPage {
  readonly text: string;
  readonly receivedAt: number;
  readonly tookMs: number;
}

/** The state of one metrics URL. */
interface Endpoint {
  latest?: { readonly number: number; readonly page: Promise<MetricsPage | string> } | undefined;
  hasResponded?: boolean;
  failure?: { readonly reason: string; readonly count: number; retryAt: number } | undefined;
}

/**
 * Reads brokers' metrics for all producers of a client, with one request per broker at a time. After a failure, nothing
 * waits for that page until a retry in the background has succeeded.
 */
export class MetricsReader {
  /** Number of requests that have started. */
  requestCount = 0;
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #dial: Dial;
  readonly #proxy: string | undefined;
  readonly #closed: AbortSignal;

  constructor(dial: Dial, proxy: string | undefined, closed: AbortSignal) {
    this.#dial = dial;
    this.#proxy = proxy;
    this.#closed = closed;
  }

  /**
   * Resolves with the page, or with the reason why there is none.
   *
   * @param after An earlier value of `requestCount`. The pages of those requests may lack the caller's latest messages.
   */
  async read(url: string, after: number, roundTripMs: number): Promise<MetricsPage | string> {
    const endpoint = this.#endpoints.get(url) ?? {};
    this.#endpoints.set(url, endpoint);
    const isOutdated = () => (endpoint.latest?.number ?? after) <= after;
    if (!endpoint.failure && isOutdated()) {
      await endpoint.latest?.page;
    }
    const { failure, hasResponded, latest } = endpoint;
    if (failure) {
      if (now() >= failure.retryAt) {
        failure.retryAt = Number.POSITIVE_INFINITY;
        void this.#start(url, endpoint, 2 * responseTimeoutMs);
      }
      return failure.reason;
    }
    const connectTimeoutMs = hasResponded ? 2 * responseTimeoutMs : Math.ceil(firstConnectMs + 2 * roundTripMs);
    return latest && !isOutdated() ? latest.page : this.#start(url, endpoint, connectTimeoutMs);
  }

  #start(url: string, endpoint: Endpoint, connectTimeoutMs: number): Promise<MetricsPage | string> {
    const latest = { number: ++this.requestCount, page: this.#request(url, endpoint, connectTimeoutMs) };
    endpoint.latest = latest;
    void latest.page.then(() => delay(forgetPage.bind(undefined, endpoint, latest.number), pageLifetimeMs));
    return latest.page;
  }

  async #request(url: string, endpoint: Endpoint, connectTimeoutMs: number): Promise<MetricsPage | string> {
    const startedAt = now();
    try {
      if (this.#proxy === undefined) {
        checkDenoPermission(url);
      }
      const text = await httpGet(this.#dial, url, {
        proxy: this.#proxy,
        connectTimeoutMs,
        responseTimeoutMs: (endpoint.hasResponded ? 2 : 1) * responseTimeoutMs,
        maxBytes: maxPageBytes,
        signal: this.#closed,
        isBackground: endpoint.failure !== undefined,
      });
      endpoint.hasResponded = true;
      endpoint.failure = undefined;
      return { text, receivedAt: now(), tookMs: now() - startedAt };
    } catch (error) {
      const count = endpoint.failure?.count ?? 0;
      const retryAt = now() + (retryDelaysMs[Math.min(count, retryDelaysMs.length - 1)] as number);
      endpoint.failure = { reason: `cannot read ${url}: ${errorMessage(error)}`, count: count + 1, retryAt };
      return endpoint.failure.reason;
    }
  }
}

/** A separate function, so that its timer does not retain a page that a newer one has replaced. */
function forgetPage(endpoint: Endpoint, number: number): void {
  if (endpoint.latest?.number === number) {
    endpoint.latest = undefined;
  }
}

interface DenoPermissions {
  querySync?(permission: { name: "net"; host: string }): { state: string };
}

/** Without the permission, Deno would interrupt the application with a prompt. */
function checkDenoPermission(url: string): void {
  const { authority } = endpointOf(url);
  const { Deno } = globalThis as { Deno?: { permissions?: DenoPermissions } };
  if ((Deno?.permissions?.querySync?.({ name: "net", host: authority }).state ?? "granted") !== "granted") {
    throw new Error(`Deno's --allow-net does not include ${authority}`);
  }
}
