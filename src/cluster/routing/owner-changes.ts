import { setBounded } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";

interface Assignment {
  /** The broker that the latest response has named, unless it found no owner. */
  readonly brokerUrl: string | undefined;
  /** When the latest query was sent, on the monotonic clock. */
  readonly queriedAt: number;
  /** When the last query was sent that did not name `brokerUrl` yet. */
  readonly absentAt: number;
}

/** An eviction only makes an owner look older than it is. */
const maxTopics = 16_384;

/** Records the responses to lookups, which limit how long a topic can have had its owner. */
export class OwnerChanges {
  readonly #assignments = new Map<string, Assignment>();

  record(topic: string, brokerUrl: string | undefined, queriedAt: number): void {
    const latest = this.#assignments.get(topic);
    const absentAt = latest?.brokerUrl === brokerUrl ? latest?.absentAt : latest?.queriedAt;
    const assignment = { brokerUrl, queriedAt, absentAt: absentAt ?? Number.NEGATIVE_INFINITY };
    setBounded(this.#assignments, topic, assignment, maxTopics);
  }

  /** Returns the longest time for which the broker can have owned the topic, or infinity. */
  maxTenureMs(topic: string, brokerUrl: string): number {
    const latest = this.#assignments.get(topic);
    return latest?.brokerUrl === brokerUrl ? now() - latest.absentAt : Number.POSITIVE_INFINITY;
  }
}
