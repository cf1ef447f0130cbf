import type { Cluster } from "../../cluster/cluster.ts";
import { isBrokerLost } from "../../cluster/errors/disruption.ts";
import {
  type ConditionSource,
  type StallReport,
  sampleIntervalMs,
  stalledAfterMs,
} from "../../cluster/health/stall-monitor.ts";
import { type DanubeError, isDanubeError } from "../../errors.ts";
import { setBounded } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";
import type { ResolvedProducerOptions } from "../options.ts";

/** Where messages go: a partition, a non-partitioned topic, or a producer that is still being created. */
export interface Destination {
  /** The key of the destination. Equal to the partition or topic name, unless a producer is being created. */
  readonly name: string;
  /** Topic name, without the partition suffix. */
  readonly topic: string;
}

/** A period in which calls to a destination have failed or waited, and none got a response. */
interface SendOutage {
  readonly topic: string;
  since: number;
  /** The time until which the silence is reported as a stall. */
  stalledUntil: number;
  cause: DanubeError | undefined;
  /** Set if only a creation has waited so far. The silence ends then, unless a send continues it. */
  expiresAt?: number | undefined;
}

/**
 * The silences of a client, by destination name. The name of a partitioned topic stands for all of its partitions,
 * because rare sends may each go to another one. Plain data, so that the requests of a Worker can share it.
 */
export type SendOutages = Map<string, SendOutage>;

/** An evicted silence starts again with the next failure, which delays its report. */
const maxOutages = 10_000;
/**
 * How long a stall outlasts its last pending call. An unready process gets no requests, so it cannot show recovery by
 * sending.
 */
const lingerMs = 10_000 - sampleIntervalMs;
/** After an earlier failure, a call that has waited this long shows that the silence continues. */
const continuedAfterMs = 5_000;
/** A call that the application abandons sooner than this says nothing about the broker. */
const minAbandonedMs = 1_000;

/**
 * Reports `SEND_STALLED` per topic, because producers may be too short-lived, and sends too rare, to notice a stall.
 */
export class SendStalls implements ConditionSource {
  readonly #cluster: Cluster;
  readonly #outages: SendOutages;
  #isWatched = false;

  constructor(cluster: Cluster, outages: SendOutages) {
    this.#cluster = cluster;
    this.#outages = outages;
  }

  /** Called for every message that a broker acknowledges. */
  onResponse({ name, topic }: Destination): void {
    if (this.#outages.size > 0) {
      this.#outages.delete(name);
      this.#outages.delete(topic);
    }
  }

  /** Called for a call that has failed after `waitedMs`. `cause` is the failure that it was retrying. */
  onFailure(destination: Destination, waitedMs: number, error: unknown, cause: DanubeError | undefined): void {
    const { code, retryable, outcome } = isDanubeError(error) ? error : ({} as Partial<DanubeError>);
    if (code === "CANCELED" || code === "CLOSED") {
      if (waitedMs >= minAbandonedMs) {
        this.#record(destination, waitedMs, cause);
      }
    } else if (retryable || outcome === "unknown") {
      this.#record(destination, waitedMs, cause);
    } else {
      // A definite rejection tells the caller what is wrong.
      this.onResponse(destination);
    }
  }

  /** Called at each sample while calls are pending, with the time for which they have had no response. */
  onWaiting(destination: Destination, waitedMs: number, cause: DanubeError | undefined): void {
    const outage = this.#activeOutage(destination.name) ?? this.#activeOutage(destination.topic);
    if (waitedMs >= stalledAfterMs || (outage && (isStalled(outage) || waitedMs >= continuedAfterMs))) {
      this.#record(destination, waitedMs, cause);
    }
  }

  /** Tracks the creation of a producer, which a short-lived producer needs before every send. */
  async trackCreation<T>({ topic, schema }: ResolvedProducerOptions, create: () => Promise<T>): Promise<T> {
    const { stalls, retries, brokers } = this.#cluster;
    const destination = { name: creationKey(topic), topic };
    const watch = retries.watch(topic, schema.subject);
    const startedAt = now();
    let waitedMs = 0;
    // Samples do not count the time for which the process is frozen.
    const runningMs = () => Math.min(now() - startedAt, waitedMs + sampleIntervalMs);
    const source: ConditionSource = {
      sample: () => {
        waitedMs += sampleIntervalMs;
        const cause = watch.latestFailure;
        // A creation takes several round trips, and each may queue behind the client's messages on a slow link.
        if (!brokers.isTransferring() || isBrokerLost(cause)) {
          this.onWaiting(destination, waitedMs, cause);
        }
        return true;
      },
      conditions: () => [],
    };
    stalls.watch(source);
    try {
      const created = await create();
      this.#onCreated(destination, now() - runningMs(), watch.latestFailure);
      return created;
    } catch (error) {
      this.onFailure(destination, runningMs(), error, watch.latestFailure);
      throw error;
    } finally {
      stalls.unwatch(source);
      watch.stop();
    }
  }

  sample(): boolean {
    this.#isWatched = [...this.#outages.values()].some(isStalled);
    return this.#isWatched;
  }

  conditions(): StallReport[] {
    const byTopic = new Map<string, Map<string, SendOutage>>();
    for (const [name, outage] of this.#outages) {
      if (isStalled(outage)) {
        byTopic.set(outage.topic, (byTopic.get(outage.topic) ?? new Map<string, SendOutage>()).set(name, outage));
      }
    }
    return [...byTopic].map(([topic, outages]) => {
      return { code: "SEND_STALLED", level: "unready", topic, message: this.#describe(topic, outages) };
    });
  }

  #activeOutage(name: string): SendOutage | undefined {
    const outage = this.#outages.get(name);
    return outage?.expiresAt === undefined || now() < outage.expiresAt ? outage : undefined;
  }

  /** A send that follows a creation has already waited for as long as the creation lacked a broker. */
  #onCreated({ name, topic }: Destination, startedAt: number, cause: DanubeError | undefined): void {
    const since = this.#outages.get(name)?.since ?? (isBrokerLost(cause) ? startedAt : undefined);
    this.#outages.delete(name);
    const current = this.#activeOutage(topic);
    if (since !== undefined && (!current || since < current.since)) {
      const outage = current ?? { topic, stalledUntil: 0, cause: undefined, expiresAt: now() + stalledAfterMs };
      setBounded(this.#outages, topic, { ...outage, since }, maxOutages);
    }
  }

  #record({ name, topic }: Destination, waitedMs: number, cause: DanubeError | undefined): void {
    this.#extend(name, topic, waitedMs, cause);
    if (name !== creationKey(topic) || this.#activeOutage(topic)) {
      this.#extend(topic, topic, waitedMs, cause);
    }
  }

  #extend(name: string, topic: string, waitedMs: number, cause: DanubeError | undefined): void {
    const outage: SendOutage = this.#activeOutage(name) ?? { topic, since: now(), stalledUntil: 0, cause };
    outage.since = Math.min(outage.since, now() - waitedMs);
    outage.expiresAt = undefined;
    outage.cause = cause ?? outage.cause;
    setBounded(this.#outages, name, outage, maxOutages);
    if (now() - outage.since < stalledAfterMs) {
      return;
    }
    const isNew = !isStalled(outage);
    outage.stalledUntil = now() + lingerMs;
    // In a Worker, only the request that detects the stall warns about it, and may end before the next sample. Further
    // stalls wait for that sample, because an outage can stall thousands of topics at once.
    if (isNew && !this.#isWatched) {
      this.#isWatched = true;
      this.#cluster.stalls.watch(this);
      this.#cluster.stalls.check(this);
    }
  }

  #describe(topic: string, byName: ReadonlyMap<string, SendOutage>): string {
    const outages = [...byName.values()];
    const partitions = [...byName.keys()].filter((name) => name !== creationKey(topic) && name !== topic).sort();
    const names = partitions.length === 0 && byName.has(topic) ? [topic] : partitions;
    const seconds = Math.round((now() - Math.min(...outages.map(({ since }) => since))) / 1_000);
    const problem =
      names.length > 0
        ? `no message to ${names.join(", ")} was acknowledged for ${seconds} s`
        : `no producer for ${topic} could be created for ${seconds} s`;
    const tokenFailure = this.#cluster.tokenOutage()?.error;
    if (tokenFailure) {
      return `${problem} (${tokenFailure.message}); check the token service`;
    }
    const cause = outages.find(({ cause }) => cause)?.cause;
    return `${problem} (${cause?.message ?? "no response from the broker"}); check the broker`;
  }
}

function creationKey(topic: string): string {
  return `create ${topic}`;
}

function isStalled({ stalledUntil }: SendOutage): boolean {
  return now() < stalledUntil;
}
