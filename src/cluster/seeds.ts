import { inTurn } from "../lib/in-turn.ts";
import { now } from "../lib/time.ts";
import { CallFailure, type FailureKind, reworded } from "../transport/call-failure.ts";
import { isHttpAnswer } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";

/** The brokers that are asked what any broker knows. */
export interface Seeds {
  readonly urls: readonly string[];
  /**
   * What the first seed answers that does, in turn, beginning with the one that answered last. Rejects with one
   * `CallFailure` for all of them; with that of the first for which `isFinal` says that the others would repeat it.
   */
  ask<T>(ask: (url: string) => Promise<T>, isFinal?: (reason: unknown) => boolean): Promise<T>;
  readonly silence: Silence;
}

/** What came of the questions since a seed has answered last. Plain, for the requests of a Worker to share. */
interface Silence {
  /** The seeds that were asked: since when, by the clock of lib/time, and with what they failed last. */
  readonly asked: Map<string, { since: number; failure?: string | undefined }>;
  /** Whether people were told. */
  told: boolean;
}

export function createSeeds(urls: readonly string[]): Seeds {
  let first = 0;
  // When each answered last. One that answers others is busy, and would not be less so if a second one were asked as much.
  const answeredAt = new Map<string, number>();
  const isBusy = (url: string) => now() - (answeredAt.get(url) ?? Number.NEGATIVE_INFINITY) < patienceMs;
  /** The caller has gone, and had no answer: it may have less time than a seed is waited for, and would never come to the second one. */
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
            // Proxies answer so, too, when there is no broker behind them. Without a kind it is a user's function that failed, whose words are not
            // for people to see.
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

/** A seed that has not answered for so long is not waited for alone. */
export const patienceMs = 1_000;

const saidByAny: readonly (number | undefined)[] = [
  Code.InvalidArgument,
  Code.Unauthenticated,
  Code.PermissionDenied,
  Code.FailedPrecondition,
];

/** What a broker says about a topic, or about the client's rights, another one would say too. But a server that answers without gRPC may be no broker. */
function anyWouldSay(reason: unknown): boolean {
  return (
    !(reason instanceof CallFailure) || reason.kind === "aborted" || (isSaidByAny(reason) && !isHttpAnswer(reason))
  );
}

function isSaidByAny({ status }: CallFailure): boolean {
  return saidByAny.includes(status);
}

/** What does not change by itself. */
const hopeless: readonly FailureKind[] = ["garbled", "untrusted", "forbidden"];

/** One failure for all seeds, with the words of each: what one said about the client's rights, else of the kind that gives most hope. */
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
