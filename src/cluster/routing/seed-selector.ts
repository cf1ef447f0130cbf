import { inTurn } from "../../lib/hedge.ts";
import { now } from "../../lib/time.ts";
import { CallFailure, type FailureKind, reworded } from "../../transport/call-failure.ts";
import { isHttpAnswer } from "../../transport/grpc/status.ts";
import * as Code from "../../wire/code.ts";

/** The configured seed brokers. They receive all queries that do not require a specific broker. */
export interface Seeds {
  readonly urls: readonly string[];
  /**
   * Tries the seeds in order, starting with the seed that responded last, and returns the first response. If all seeds
   * fail, rejects with a combined `CallFailure`. If `isFinal` returns `true` for a failure, rejects with that failure
   * without trying the remaining seeds.
   */
  ask<T>(ask: (url: string) => Promise<T>, isFinal?: (reason: unknown) => boolean): Promise<T>;
  readonly silence: Silence;
}

/**
 * Tracks the queries sent since a seed last responded. It holds only plain data, so that the requests of a Cloudflare
 * Worker can share it.
 */
interface Silence {
  /** Maps each queried seed to the start times of its first and latest queries, and to its last failure. */
  readonly asked: Map<string, { since: number; latestAt: number; failure?: string | undefined }>;
  /** Whether the `NO_BROKER_ANSWERS` warning has been emitted. */
  told: boolean;
}

export function createSeeds(urls: readonly string[]): Seeds {
  let first = 0;
  // The time of each seed's last response. A seed that still responds to other calls is only busy, so a parallel query
  // to the next seed would not help.
  const answeredAt = new Map<string, number>();
  const isBusy = (url: string) => now() - (answeredAt.get(url) ?? Number.NEGATIVE_INFINITY) < patienceMs;
  /** Rotates the seeds after a cancelled query, so that a caller with a short timeout can reach the next seed. */
  const leaveAside = (url: string, askedAt: number) => {
    if (urls[first] === url && (answeredAt.get(url) ?? 0) < askedAt) {
      first = (first + 1) % urls.length;
    }
  };
  const silence: Silence = { asked: new Map(), told: false };
  const heard = () => {
    silence.told = false;
    silence.asked.clear();
  };
  return {
    urls,
    silence,
    async ask(ask, isFinal = anyWouldSay) {
      const order = [...urls.slice(first), ...urls.slice(0, first)];
      const noting = async (url: string) => {
        const askedAt = now();
        const queries = silence.asked.get(url) ?? { since: askedAt, latestAt: askedAt, failure: undefined };
        queries.latestAt = askedAt;
        silence.asked.set(url, queries);
        const answer = await ask(url).catch((reason) => {
          const { kind, status, message } = reason as Partial<CallFailure>;
          if (kind === "aborted") {
            leaveAside(url, askedAt);
          } else if (kind === "status" && status !== Code.Unavailable && !isHttpAnswer(reason)) {
            heard();
          } else if (kind) {
            // This does not count as a response, because a proxy with no broker behind it also returns UNAVAILABLE or
            // an HTTP error. A failure without a kind comes from a user callback, and its message must not be exposed.
            queries.failure = message;
          }
          throw reason;
        });
        heard();
        first = urls.indexOf(url);
        answeredAt.set(url, now());
        return answer;
      };
      try {
        return await inTurn(order, noting, { patienceMs, isBusy, isFinal });
      } catch (reason) {
        throw reason instanceof AggregateError ? summary(reason.errors as CallFailure[]) : reason;
      }
    },
  };
}

/** Time to wait for a seed before the next one is queried in parallel. */
export const patienceMs = 1_000;

const saidByAny: readonly (number | undefined)[] = [
  Code.InvalidArgument,
  Code.Unauthenticated,
  Code.PermissionDenied,
  Code.FailedPrecondition,
];

/**
 * Whether every seed would fail in the same way, as with errors about a topic or permissions. Returns `false` for
 * non-gRPC responses, which may come from a server other than a broker.
 */
function anyWouldSay(reason: unknown): boolean {
  return (
    !(reason instanceof CallFailure) || reason.kind === "aborted" || (isSaidByAny(reason) && !isHttpAnswer(reason))
  );
}

function isSaidByAny({ status }: CallFailure): boolean {
  return saidByAny.includes(status);
}

/** The kinds of failure that a retry cannot fix. */
const hopeless: readonly FailureKind[] = ["garbled", "untrusted", "forbidden"];

/**
 * Merges the failures of all seeds into one failure. Its kind is taken from a failure that every seed would report or,
 * if there is none, from a transient failure.
 */
function summary(failures: CallFailure[]): CallFailure {
  const [only] = failures;
  if (failures.length === 1 && only) {
    return only;
  }
  const hope =
    failures.find(isSaidByAny) ?? failures.find(({ kind }) => !hopeless.includes(kind)) ?? (only as CallFailure);
  const words = [...new Set(failures.map((failure) => failure.message))].filter(Boolean).join("; ");
  return reworded(hope, words, new AggregateError(failures, words));
}
