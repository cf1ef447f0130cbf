import type { BrokerClient, CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { decodeErrorPattern } from "../cluster/errors/error-table.ts";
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
