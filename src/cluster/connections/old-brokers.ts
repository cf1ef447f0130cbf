// The client has no workarounds for the bugs of old brokers, which lose messages. Brokers do not report their release,
// but those before Danube 0.19 lack CloseConsumer. A later one accepts it for an unknown ID, without any permission.

import { closeConsumer, healthCheck, topicLookup, topicPartitions } from "../../../gen/danube/danube_api_wire.ts";
import { DanubeError } from "../../errors.ts";
import { inheritedReason, noLongerNeeded, unlessAborted } from "../../lib/abort.ts";
import { setBounded } from "../../lib/bounded-collections.ts";
import { detailsOf } from "../../lib/error-details.ts";
import { singleFlight } from "../../lib/single-flight.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { CallFailure, isStatusFailure } from "../../transport/call-failure.ts";
import { isHttpFailure } from "../../transport/grpc/status.ts";
import * as Code from "../../wire/code.ts";
import type { BrokerClient } from "./broker-client.ts";
import { type Target, targetKey } from "./connection-pool.ts";

/** Maps each target to the time until which it needs no check. Plain data, so that a Worker's requests can share it. */
export type CheckedBrokers = Map<string, number>;

type Verdict = "current" | "old" | "unknown";

/** The queries that precede all publishing and consuming on a broker. They have no effect, so they need not wait. */
const checkedPaths: readonly string[] = [topicLookup.path, topicPartitions.path, healthCheck.path];
/** How long the check may outlast its query, in addition to the query's duration. A proxy may never respond to it. */
const graceMs = 250;
/** When to repeat a check that has said nothing about its broker, such as one that a proxy has denied. */
const recheckMs = 60_000;
const maxBrokers = 4_096;

export const upgradeAdvice = "upgrade the broker to Danube 0.23, and until then stay on commit 1a838a7b of this client";

/** Sends a check together with the first query to each broker. That query rejects with `UNSUPPORTED` if it is old. */
export function rejectingOldBrokers(brokers: BrokerClient, checked: CheckedBrokers): BrokerClient {
  const shareCheck = singleFlight<string, Verdict>();

  function check(target: Target, timeoutMs: number, signal: AbortSignal): Promise<Verdict> {
    return brokers.unary(target, closeConsumer, { consumerId: 0n }, { timeoutMs, signal, isOptional: true }).then(
      () => "current",
      (reason) => (hasBrokerStatus(reason, Code.Unimplemented) ? "old" : "unknown"),
    );
  }

  const isChecked = (key: string) => now() < (checked.get(key) ?? Number.NEGATIVE_INFINITY);

  const queryAndCheck: BrokerClient["unary"] = async (target, rpc, request, options) => {
    const key = targetKey(target);
    const startedAt = now();
    const interest = new AbortController();
    // The query goes first. If a connection fails, Deno's `fetch` tells only the first request why.
    const response = brokers.unary(target, rpc, request, options);
    const pending = shareCheck(key, (signal) => check(target, options.timeoutMs, signal), interest.signal);
    const verdict = pending.catch((): Verdict => "unknown");
    try {
      // After any other failure, the address may not be a broker's client port, and nothing is published anyway.
      await response.catch((reason) => {
        if (!hasBrokerStatus(reason, Code.NotFound) && !hasBrokerStatus(reason, Code.InvalidArgument)) {
          throw reason;
        }
      });
      const limit = timeLimit(graceMs + now() - startedAt, options.signal);
      const result = await unlessAborted(verdict, limit.signal).catch((): Verdict => "unknown");
      limit.end();
      if (result === "old") {
        throw oldBrokerError(target);
      }
      if (options.signal?.aborted) {
        throw new CallFailure("aborted", "the call was aborted", { cause: inheritedReason(options.signal) });
      }
      if (!isChecked(key)) {
        setBounded(checked, key, result === "current" ? Number.POSITIVE_INFINITY : now() + recheckMs, maxBrokers);
      }
      return response;
    } finally {
      interest.abort(noLongerNeeded);
    }
  };

  return {
    ...brokers,
    unary: (target, rpc, request, options) =>
      checkedPaths.includes(rpc.path) && !options.isOptional && !isChecked(targetKey(target))
        ? queryAndCheck(target, rpc, request, options)
        : brokers.unary(target, rpc, request, options),
  };
}

/** Excludes the statuses of an HTTP response and of an interceptor. */
function hasBrokerStatus(reason: unknown, status: number): boolean {
  return (
    isStatusFailure(reason) && reason.status === status && !isHttpFailure(reason) && !detailsOf(reason).isIntercepted
  );
}

function oldBrokerError({ url, behindProxy = url }: Target): DanubeError {
  const problem = `broker ${behindProxy} is too old (CloseConsumer is unimplemented), and this client requires Danube 0.23`;
  const proxyFix = `if a gRPC proxy has responded in place of a current broker, make it forward ${closeConsumer.path}`;
  return new DanubeError("UNSUPPORTED", `${problem}; ${upgradeAdvice}; ${proxyFix}`);
}
