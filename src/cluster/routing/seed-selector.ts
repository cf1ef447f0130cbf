import { noLongerNeeded } from "../../lib/abort.ts";
import { hedge } from "../../lib/hedge.ts";
import { now } from "../../lib/time.ts";
import { CallFailure, copyWithMessage, type FailureKind } from "../../transport/call-failure.ts";
import { isHttpFailure } from "../../transport/grpc/status.ts";
import * as Code from "../../wire/code.ts";
import { type LastResponses, lastResponseOf } from "../connections/last-response.ts";
import { isBrokerLost } from "../errors/disruption.ts";

/** The configured seed brokers. They receive all queries that do not require a specific broker. */
export interface Seeds {
  readonly urls: readonly string[];
  /**
   * Tries the seeds in order, starting with the seed that responded last, and returns the first response. If all seeds
   * fail, rejects with a combined `CallFailure`. If `isFinal` returns `true` for a failure, rejects with that failure
   * without trying the remaining seeds.
   */
  query<T>(query: (url: string) => Promise<T>, isFinal?: (reason: unknown) => boolean): Promise<T>;
  readonly outage: SeedOutage;
}

/**
 * Tracks the queries sent since a seed last responded. It holds only plain data, so that the requests of a Cloudflare
 * Worker can share it.
 */
interface SeedOutage {
  /** Maps each queried seed to the start times of its first and latest queries, and to its last failure. */
  readonly pendingQueries: Map<string, { since: number; latestAt: number; failure?: string | undefined }>;
  /** Whether the `NO_BROKER_ANSWERS` warning has been emitted. */
  hasWarned: boolean;
  /** Whether any seed has ever responded to a query. */
  hasResponded: boolean;
}

export function createSeeds(urls: readonly string[], lastResponses: LastResponses = new Map()): Seeds {
  let preferredIndex = 0;
  const respondedAt = (url: string) => lastResponseOf(lastResponses, { url }).at;
  // A seed that still responds to other calls is only busy, so a parallel query to the next seed would not help.
  const isBusy = (url: string) => now() - respondedAt(url) < hedgeDelayMs;
  /** Rotates the seeds after a canceled query, so that a caller with a short timeout can reach the next seed. */
  const rotateSeeds = (url: string, queriedAt: number) => {
    if (urls[preferredIndex] === url && respondedAt(url) < queriedAt) {
      preferredIndex = (preferredIndex + 1) % urls.length;
    }
  };
  const outage: SeedOutage = { pendingQueries: new Map(), hasWarned: false, hasResponded: false };
  const resetOutage = () => {
    outage.hasWarned = false;
    outage.hasResponded = true;
    outage.pendingQueries.clear();
  };
  return {
    urls,
    outage,
    async query(query, isFinal = isFinalFailure) {
      const order = [...urls.slice(preferredIndex), ...urls.slice(0, preferredIndex)];
      const queryAndRecord = async (url: string) => {
        const queriedAt = now();
        const queries = outage.pendingQueries.get(url) ?? { since: queriedAt, latestAt: queriedAt, failure: undefined };
        queries.latestAt = queriedAt;
        outage.pendingQueries.set(url, queries);
        const response = await query(url).catch((reason) => {
          const { kind, message, cause } = reason as Partial<CallFailure>;
          if (kind === "aborted") {
            // A query that has merely become unnecessary says nothing about its seed.
            if (cause !== noLongerNeeded) {
              rotateSeeds(url, queriedAt);
            }
          } else if (kind === "status" && !isBrokerLost(reason) && !isHttpFailure(reason)) {
            resetOutage();
          } else if (kind) {
            // This does not count as a response, because a proxy with no broker behind it also returns UNAVAILABLE or
            // an HTTP error. A failure without a kind comes from a user callback, and its message must not be exposed.
            queries.failure = message;
          }
          throw reason;
        });
        resetOutage();
        preferredIndex = urls.indexOf(url);
        return response;
      };
      try {
        return await hedge(order, queryAndRecord, { hedgeDelayMs, isBusy, isFinal });
      } catch (reason) {
        throw reason instanceof AggregateError ? mergeFailures(reason.errors as CallFailure[]) : reason;
      }
    },
  };
}

/** Time to wait for a seed before the next one is queried in parallel. */
export const hedgeDelayMs = 1_000;

const clusterWideStatuses: readonly (number | undefined)[] = [
  Code.InvalidArgument,
  Code.Unauthenticated,
  Code.PermissionDenied,
  Code.FailedPrecondition,
];

/**
 * Whether every seed would fail in the same way, as with errors about a topic or permissions. Returns `false` for
 * non-gRPC responses, which may come from a server other than a broker.
 */
function isFinalFailure(reason: unknown): boolean {
  return (
    !(reason instanceof CallFailure) ||
    reason.kind === "aborted" ||
    (isClusterWideFailure(reason) && !isHttpFailure(reason))
  );
}

function isClusterWideFailure({ status }: CallFailure): boolean {
  return clusterWideStatuses.includes(status);
}

/** The kinds of failure that a retry cannot fix. */
const permanentFailureKinds: readonly FailureKind[] = ["garbled", "untrusted", "forbidden"];

/**
 * Merges the failures of all seeds into one failure. Its kind is taken from a failure that every seed would report or,
 * if there is none, from a transient failure.
 */
function mergeFailures(failures: CallFailure[]): CallFailure {
  const [first] = failures;
  if (failures.length === 1 && first) {
    return first;
  }
  const representative =
    failures.find(isClusterWideFailure) ??
    failures.find(({ kind }) => !permanentFailureKinds.includes(kind)) ??
    (first as CallFailure);
  const message = [...new Set(failures.map((failure) => failure.message))].filter(Boolean).join("; ");
  return copyWithMessage(representative, message, new AggregateError(failures, message));
}
