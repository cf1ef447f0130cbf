// The route of the admin calls that a producer or a consumer can do without. Each gets one short attempt.

import { DanubeError } from "../../errors.ts";
import type { RpcInvoker, RpcMethod } from "../../wire/rpc.ts";
import type { Cluster } from "../cluster.ts";
import { Refusals } from "../errors/refusals.ts";
import type { AdvertisedAddress } from "../routing/address-resolver.ts";
import type { Owner } from "../routing/ownership.ts";
import { checkLoaded, opensLog } from "./log-queries.ts";
import { awaitOptional, optionalTimeoutMs } from "./optional-query.ts";

/** Returns a function that calls a topic's owner, starting at its advertised `address` if that is given. */
export type OwnerInvoker = (topic: string, address?: AdvertisedAddress) => RpcInvoker;

export interface AdminRoute {
  /** Calls the owner through the `admin` option. Default: the messaging connection to the last known owner. */
  readonly admin?: OwnerInvoker | undefined;
  /** The broker at which `admin` starts. */
  readonly owner?: Owner | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** An admin client has its own token and address. */
const refusalsByAdmin = /* @__PURE__ */ new WeakMap<OwnerInvoker, Refusals>();

export function refusalsOf(cluster: Cluster, admin: OwnerInvoker | undefined): Refusals {
  if (!admin) {
    return cluster.refusals;
  }
  const refusals = refusalsByAdmin.get(admin) ?? new Refusals();
  refusalsByAdmin.set(admin, refusals);
  return refusals;
}

/**
 * Returns a function that calls the owner of a topic or partition. A call that has recently been refused is not made,
 * and rejects with `PERMISSION_DENIED`.
 */
export function createOptionalInvoker(cluster: Cluster, topicName: string, route: AdminRoute): RpcInvoker {
  const { admin, owner, timeoutMs = optionalTimeoutMs(), signal } = route;
  const refusals = refusalsOf(cluster, admin);
  const viaAdmin = admin?.(topicName, owner && addressOf(owner));

  const callDirectly: RpcInvoker = async (rpc, request) => {
    const target = cluster.ownership.latest(topicName)?.target;
    if (!target) {
      throw new DanubeError("UNAVAILABLE", `the owner of ${topicName} is unknown`);
    }
    const limits = { timeoutMs: Math.min(cluster.attemptTimeoutMs, timeoutMs), signal, isOptional: true };
    const invoke: RpcInvoker = (rpc, request) => cluster.brokers.unary(target, rpc, request, limits);
    if (opensLog(rpc)) {
      await checkLoaded(invoke, topicName);
    }
    return invoke(rpc, request);
  };

  return async (rpc, request) => {
    let cause: unknown;
    if (!refusals.has(topicName, rpc)) {
      try {
        return await (viaAdmin ? awaitOptional(viaAdmin(rpc, request), timeoutMs, signal) : callDirectly(rpc, request));
      } catch (reason) {
        refusals.record(topicName, rpc, reason);
        if (viaAdmin || !refusals.has(topicName, rpc)) {
          throw reason;
        }
        cause = reason;
      }
    }
    throw new DanubeError("PERMISSION_DENIED", `${rpc.name} is not allowed for ${topicName}`, { cause });
  };
}

/** Returns the address as the lookup has reported it, because an admin client has its own `mapBrokerUrl`. */
function addressOf({ brokerUrl, target: { advertised, behindProxy } }: Owner): AdvertisedAddress {
  return { brokerUrl, connectUrl: advertised ?? brokerUrl, proxy: behindProxy !== undefined };
}

/** Makes one such call over the messaging connection. Never rejects: resolves with `undefined` after any failure. */
export function callOptionalAdmin<I, O>(
  cluster: Cluster,
  topicName: string,
  rpc: RpcMethod<I, O>,
  request: Partial<I>,
  signal?: AbortSignal,
): Promise<O | undefined> {
  return createOptionalInvoker(cluster, topicName, { signal })(rpc, request).catch(() => undefined);
}
