import { DanubeError, isDanubeError } from "../errors.ts";
import { detailsOf, type ErrorDetails, withDetails } from "../lib/error-details.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { Internal, NotFound } from "../wire/code.ts";
import type { RpcMethod } from "../wire/rpc.ts";
import { atOwner } from "./at-owner.ts";
import type { Cluster } from "./cluster.ts";
import type { Target } from "./connection-pool.ts";
import { type Judge, judgeWith } from "./error-table.ts";

// biome-ignore format: a table, with a row a line
const judge = /* @__PURE__ */ judgeWith<string>([
  { status: NotFound, text: /find the namespace/i, code: "NAMESPACE_NOT_FOUND" },
  { status: NotFound, text: /cannot create|already exist/i, code: "TOPIC_CONFLICT" },
  // The topic is between two owners, or the brokers elect a leader.
  { status: NotFound, code: "UNAVAILABLE", action: "locate" },
  { status: Internal, code: "UNAVAILABLE", action: "locate" },
]);

/** A feature of Danube 0.17, as errors name it. */
export interface NewFeature {
  readonly name: string;
  /** Default `"ManageTopic"`. */
  readonly permission?: string;
  /** What a program can do without it. */
  readonly instead: string;
  readonly details?: ErrorDetails;
}

/** A judge whose errors say what is missing for the feature. */
export function judgeFor({ name, permission = "ManageTopic", instead, details }: NewFeature): Judge<string> {
  return (call, reason, topic) => {
    const verdict = judge(call, reason, topic);
    const { code, cause } = verdict.error;
    if (call === "TopicLookup" || (code !== "UNSUPPORTED" && code !== "PERMISSION_DENIED")) {
      return verdict;
    }
    const access =
      detailsOf(reason).httpStatus === 403
        ? `a proxy that lets ${call} pass`
        : `the permission ${permission} on ${topic}`;
    const message = `${name} needs ${code === "UNSUPPORTED" ? "Danube 0.17 or later" : access}; ${instead}`;
    return { ...verdict, error: withDetails(new DanubeError(code, message, { cause }), details) };
  };
}

/** Whether `askOwner` has failed because the broker is too old, or the client lacks the permission. */
export function isUnavailableFeature(error: unknown): boolean {
  return isDanubeError(error) && ["UNSUPPORTED", "PERMISSION_DENIED", "UNAUTHENTICATED"].includes(error.code);
}

export type TimedAsk = <I, O>(rpc: RpcMethod<I, O>, request: Partial<I>, timeoutMs?: number) => Promise<O>;

/** Does `work` at the owner of a topic or partition, and again until it succeeds or its failure is final. Other brokers would answer by their own logs. */
export function askOwner<T>(
  cluster: Cluster,
  feature: NewFeature,
  topic: string,
  signal: AbortSignal,
  work: (ask: TimedAsk, target: Target) => Promise<T>,
): Promise<T> {
  let call = "TopicLookup";
  return atOwner(cluster, {
    topic,
    signal,
    async call({ assigned, target }) {
      if (!assigned) {
        throw new CallFailure("refused", `no broker serves ${topic} at the moment`);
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
