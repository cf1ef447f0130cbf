import { inTurn } from "../lib/in-turn.ts";
import { now } from "../lib/time.ts";
import { CallFailure, type FailureKind, reworded } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";

/** The configured brokers, which receive the queries that any broker can handle. */
export interface Seeds {
  readonly urls: readonly string[];
  /**
   * Tries the seeds in order, starting with the last one that responded, and returns the first response. Rejects with
   * one combined `CallFailure`, or with the first failure that `isFinal` says the other seeds would repeat.
   */
  ask<T>(ask: (url: string) => Promise<T>, isFinal?: (reason: unknown) => boolean): Promise<T>;
  readonly silence: Silence;
}

/** The queries since a seed last responded. Plain data, so that the requests of a Worker can share it. */
interface Silence {
  /** For each queried seed, the start of its first query on the monotonic clock, and its last failure. */
  readonly asked: Map<string, { since: number; failure?: string | undefined }>;
  /** Whether the `NO_BROKER_ANSWERS` warning has been emitted. */
  told: boolean;
}

export function createSeeds(urls: readonly string[]): Seeds {
  let first = 0;
  // When each seed last responded. One that still responds to other calls is only busy, and hedging would not help.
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
        const doubt = silence.asked.get(url) ?? { since: askedAt, failure: undefined };
        silence.asked.set(url, doubt);
        const answer = await ask(url).catch((reason) => {
          const { kind, status, message } = reason as Partial<CallFailure>;
          if (kind === "aborted") {
            leaveAside(url, askedAt);
          } else if (kind === "status" && status !== Code.Unavailable && !isHttpAnswer(reason)) {
            heard();
          } else if (kind) {
            // Record the failure: a proxy with no broker behind it also responds with UNAVAILABLE or an HTTP error. A
            // failure without a kind comes from a user callback, whose message must not be exposed.
            doubt.failure = message;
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
 * Whether every seed would fail in the same way, as with errors about a topic or permissions. Excludes non-gRPC
 * responses, which may not come from a broker.
 */
function anyWouldSay(reason: unknown): boolean {
  return (
    !(reason instanceof CallFailure) || reason.kind === "aborted" || (isSaidByAny(reason) && !isHttpAnswer(reason))
  );
}

function isSaidByAny({ status }: CallFailure): boolean {
  return saidByAny.includes(status);
}

/** Failures that a retry does not fix. */
const hopeless: readonly FailureKind[] = ["garbled", "untrusted", "forbidden"];

/** Merges the failures of all seeds into one. Uses the kind of a cluster-wide error, or else of a transient failure. */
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
