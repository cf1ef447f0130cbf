import { createProducer, DispatchStrategy, ProducerAccessMode } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { decodeErrorPattern, dispatchMismatchPattern } from "../cluster/errors/error-table.ts";
import { hasLoaded } from "../cluster/operations/log-queries.ts";
import type { DispatchState } from "../cluster/topics/dispatch.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { isHttpFailure } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import { extendVisibilityProbe, keySharedProbe } from "../wire/probes.ts";

/**
 * Whether the broker supports key-shared subscriptions (Danube 0.12 or later). The feature added no new call, only the
 * key filters field of Subscribe. The probe puts a number in that field and omits the topic. A broker that knows the
 * field cannot decode the request, while an older broker skips the field and rejects the empty topic name. The probe
 * has no side effect in either case. Rejects with `CallFailure` if the probe is inconclusive.
 */
export async function supportsKeyShared(brokers: BrokerClient, target: Target, options: CallOptions): Promise<boolean> {
  try {
    await brokers.unary(target, keySharedProbe, { keyFilters: 1 }, options);
    return false;
  } catch (reason) {
    if (isStatusFailure(reason) && !isHttpFailure(reason)) {
      if (reason.status === Code.Internal && decodeErrorPattern.test(reason.message)) {
        return true;
      }
      // The broker may check permissions on the topic first.
      if (reason.status === Code.InvalidArgument || reason.status === Code.PermissionDenied) {
        return false;
      }
    }
    throw reason;
  }
}

/**
 * Whether the broker supports ExtendVisibility. Support identifies Danube 0.17 or later, whose other changes cannot be
 * detected. The probe omits the message ID, so a newer broker rejects it as invalid and an older broker rejects it as
 * unimplemented. Rejects with `CallFailure` if the probe is inconclusive. Repeat the probe on each new connection,
 * because the broker may have been upgraded or a proxy may route to a different broker.
 */
export async function supportsExtendVisibility(
  brokers: BrokerClient,
  target: Target,
  options: CallOptions,
): Promise<boolean> {
  try {
    await brokers.unary(target, extendVisibilityProbe, {}, options);
    return true;
  } catch (reason) {
    const status = isStatusFailure(reason) && !isHttpFailure(reason) && reason.status;
    if (status === Code.InvalidArgument || status === Code.Unimplemented) {
      return status === Code.InvalidArgument;
    }
    throw reason;
  }
}

/** A subject name that never exists in a schema registry. */
const missingSubject = "danube-js: no schema";

/**
 * Asks the owner for a topic's dispatch. No consumer call returns it, so this function requests a reliable producer with
 * a nonexistent schema. Brokers check the dispatch first. A reliable topic then rejects the schema if it has a subject,
 * and otherwise registers the producer, which shares the default producers' name. Never rejects. The result is
 * `"unknown"` without a response, without the permission to produce, and on Danube 0.5 and earlier.
 *
 * @param isConfirmed Whether `target` has just been found to serve the topic. Otherwise, a lookup comes first, because
 * the request would create a missing topic, and could make a former owner reclaim it.
 */
export async function queryDispatch(
  brokers: BrokerClient,
  target: Target,
  topicName: string,
  options: CallOptions,
  isConfirmed: boolean,
): Promise<DispatchState> {
  const request = {
    producerName: "danube-js",
    topicName,
    producerAccessMode: ProducerAccessMode.Shared,
    dispatchStrategy: DispatchStrategy.Reliable,
    // Danube 0.5 would accept any subject as a schema. Setting the version makes the request fail there, because 0.5
    // decodes that field as the schema definition.
    schemaRef: { subject: missingSubject, pinnedVersion: 1 },
  };
  try {
    if (isConfirmed || (await hasLoaded((rpc, query) => brokers.unary(target, rpc, query, options), topicName))) {
      await brokers.unary(target, createProducer, request, options);
      return "reliable";
    }
    return "unknown";
  } catch (reason) {
    const response = isStatusFailure(reason) ? reason.message : "";
    if (dispatchMismatchPattern.test(response)) {
      return "non-reliable";
    }
    return response.includes(missingSubject) || /^Producer limit/.test(response) ? "reliable" : "unknown";
  }
}
