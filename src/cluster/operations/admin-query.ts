import { DanubeError, isDanubeError } from "../../errors.ts";
import { detailsOf, type ErrorDetails, withDetails } from "../../lib/error-details.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { FailedPrecondition, Internal, NotFound } from "../../wire/code.ts";
import type { RpcMethod } from "../../wire/rpc.ts";
import type { Cluster } from "../cluster.ts";
import type { Target } from "../connections/connection-pool.ts";
import { type Classifier, createClassifier, layoutHint } from "../errors/error-table.ts";
import { checkLoaded, opensLog } from "./log-queries.ts";
import { retryOnOwner } from "./owner-retry.ts";

/** Matches the refusal of a broker that is not the topic's owner, or not the leader. */
export const redirectPattern: RegExp = /is served by broker \d+/;

// biome-ignore format: one rule per line
const classify = /* @__PURE__ */ createClassifier<string>([
  { status: NotFound, text: /find the namespace/i, code: "NAMESPACE_NOT_FOUND" },
  { status: NotFound, text: /cannot create|already exist/i, code: "TOPIC_CONFLICT", hint: layoutHint },
  // The topic has moved since its lookup. A new lookup finds the owner even behind a proxy, unlike the redirect's URL.
  { status: FailedPrecondition, text: redirectPattern, code: "UNAVAILABLE", action: "locate" },
  // The topic is moving between owners, or a leader election is in progress.
  { status: NotFound, code: "UNAVAILABLE", action: "locate" },
  { status: Internal, code: "UNAVAILABLE", action: "locate" },
]);

/** Describes a feature that uses the admin API, for error messages. */
export interface FeatureRequirement {
  readonly name: string;
  /** The permission that the feature requires. Default `"ManageTopic"`. */
  readonly permission?: string;
  /** The alternative to suggest when the feature is unavailable. */
  readonly alternative: string;
  readonly details?: ErrorDetails;
}

/** Creates an error classifier whose messages state the access that a feature requires. */
export function createFeatureClassifier({
  name,
  permission = "ManageTopic",
  alternative,
  details,
}: FeatureRequirement): Classifier<string> {
  return (call, reason, topic) => {
    const classification = classify(call, reason, topic);
    const { code, cause } = classification.error;
    if (call === "TopicLookup" || (code !== "UNSUPPORTED" && code !== "PERMISSION_DENIED")) {
      return classification;
    }
    const access =
      detailsOf(reason).httpStatus === 403 ? `a proxy that allows ${call}` : `the permission ${permission} on ${topic}`;
    const message = `${name} requires ${code === "UNSUPPORTED" ? "the admin API, which this address does not serve" : access}; ${alternative}`;
    return { ...classification, error: withDetails(new DanubeError(code, message, { cause }), details) };
  };
}

/** Whether `queryOwner` failed because a proxy blocks the admin API, or the client lacks the permission. */
export function isUnavailableFeature(error: unknown): boolean {
  const codes = ["UNSUPPORTED", "PERMISSION_DENIED", "UNAUTHENTICATED"];
  return isDanubeError(error) && codes.includes(error.code) && !error.retryable;
}

export type TimedQuery = <I, O>(rpc: RpcMethod<I, O>, request: Partial<I>, timeoutMs?: number) => Promise<O>;

/**
 * Runs `operation` against the owner of a topic or partition, and retries transient failures. Before each call that
 * opens the log, it checks that the broker has the topic loaded; see log-queries.ts.
 */
export function queryOwner<T>(
  cluster: Cluster,
  feature: FeatureRequirement,
  topic: string,
  signal: AbortSignal,
  operation: (query: TimedQuery, target: Target) => Promise<T>,
  onRetry: (error: DanubeError) => void = () => {},
): Promise<T> {
  let call = "TopicLookup";
  return retryOnOwner(cluster, {
    topic,
    signal,
    onRetry,
    needsLookup: true,
    async call({ assigned, target }) {
      if (!assigned) {
        throw new CallFailure("refused", `no broker currently serves ${topic}`);
      }
      const query: TimedQuery = async (rpc, request, timeoutMs = cluster.attemptTimeoutMs) => {
        if (opensLog(rpc)) {
          await checkLoaded(query, topic);
        }
        call = rpc.name;
        return cluster.brokers.unary(target, rpc, request, { timeoutMs, signal });
      };
      return operation(query, target);
    },
    classify: (reason, owner) => createFeatureClassifier(feature)(owner ? call : "TopicLookup", reason, topic),
  });
}
