import { DanubeError, isDanubeError } from "../../errors.ts";
import { detailsOf, type ErrorDetails, withDetails } from "../../lib/error-details.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { Internal, NotFound } from "../../wire/code.ts";
import type { RpcMethod } from "../../wire/rpc.ts";
import type { Cluster } from "../cluster.ts";
import type { Target } from "../connections/connection-pool.ts";
import { type Judge, judgeWith } from "../errors/error-table.ts";
import { atOwner } from "./owner-retry.ts";

// biome-ignore format: one rule per line
const judge = /* @__PURE__ */ judgeWith<string>([
  { status: NotFound, text: /find the namespace/i, code: "NAMESPACE_NOT_FOUND" },
  { status: NotFound, text: /cannot create|already exist/i, code: "TOPIC_CONFLICT" },
  // The topic is moving between owners, or a leader election is in progress.
  { status: NotFound, code: "UNAVAILABLE", action: "locate" },
  { status: Internal, code: "UNAVAILABLE", action: "locate" },
]);

/** Describes a feature that requires Danube 0.17 or later, for error messages. */
export interface NewFeature {
  readonly name: string;
  /** The permission that the feature requires. Default `"ManageTopic"`. */
  readonly permission?: string;
  /** The alternative to suggest when the feature is unavailable. */
  readonly instead: string;
  readonly details?: ErrorDetails;
}

/** Creates an error classifier whose messages state the broker version or permission that a feature requires. */
export function judgeFor({ name, permission = "ManageTopic", instead, details }: NewFeature): Judge<string> {
  return (call, reason, topic) => {
    const verdict = judge(call, reason, topic);
    const { code, cause } = verdict.error;
    if (call === "TopicLookup" || (code !== "UNSUPPORTED" && code !== "PERMISSION_DENIED")) {
      return verdict;
    }
    const access =
      detailsOf(reason).httpStatus === 403 ? `a proxy that allows ${call}` : `the permission ${permission} on ${topic}`;
    const message = `${name} requires ${code === "UNSUPPORTED" ? "Danube 0.17 or later" : access}; ${instead}`;
    return { ...verdict, error: withDetails(new DanubeError(code, message, { cause }), details) };
  };
}

/** Whether `askOwner` failed because the broker is too old or the client lacks the permission. */
export function isUnavailableFeature(error: unknown): boolean {
  const codes = ["UNSUPPORTED", "PERMISSION_DENIED", "UNAUTHENTICATED"];
  return isDanubeError(error) && codes.includes(error.code) && !error.retryable;
}

export type TimedAsk = <I, O>(rpc: RpcMethod<I, O>, request: Partial<I>, timeoutMs?: number) => Promise<O>;

/**
 * Runs `work` against the owner of a topic or partition, and retries transient failures. The call must go to the owner,
 * because any other broker would respond from its local log.
 */
export function askOwner<T>(
  cluster: Cluster,
  feature: NewFeature,
  topic: string,
  signal: AbortSignal,
  work: (ask: TimedAsk, target: Target) => Promise<T>,
  onRetry: (error: DanubeError) => void = () => {},
): Promise<T> {
  let call = "TopicLookup";
  return atOwner(cluster, {
    topic,
    signal,
    onRetry,
    async call({ assigned, target }) {
      if (!assigned) {
        throw new CallFailure("refused", `no broker currently serves ${topic}`);
      }
      const ask: TimedAsk = (rpc, request, timeoutMs = cluster.attemptTimeoutMs) => {
        call = rpc.name;
        return cluster.brokers.unary(target, rpc, request, { timeoutMs, signal });
      };
      return work(ask, target);
    },
    judge: (reason, owner) => judgeFor(feature)(owner ? call : "TopicLookup", reason, topic),
  });
}
