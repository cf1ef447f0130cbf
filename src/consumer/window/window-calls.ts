import {
  getSubscriptionDispatchConfig,
  setSubscriptionDispatchConfig,
} from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { callOptionalAdmin, isAdminCallRefused } from "../../cluster/operations/optional-admin.ts";
import { awaitAdmin } from "../../cluster/operations/optional-query.ts";
import { isDanubeError } from "../../errors.ts";
import { tryDiagnose } from "../diagnostics/explain.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";

/** The admin calls for the window of one partition. They never reject, and resolve with `undefined` after a failure. */
export interface WindowCalls {
  /** `stored` is `undefined` if no window has been set. */
  read(signal: AbortSignal): Promise<{ stored: number | undefined } | undefined>;
  write(size: number, signal: AbortSignal): Promise<object | undefined>;
  /** Resolves with 0 if the broker cannot look up the subscription. */
  countConsumers(signal: AbortSignal): Promise<number | undefined>;
  /** Whether this client may not change the window. */
  isRefused(): boolean;
}

type CallOptions = Pick<ResolvedSubscribeOptions, "admin" | "subscription" | "createTimeoutMs">;

/** Uses the `admin` option if it is set, and otherwise calls the owner of `topic` over the messaging connection. */
export function createWindowCalls(cluster: Cluster, topic: string, options: CallOptions): WindowCalls {
  return options.admin ? callAdmin(options.admin, topic, options) : callOwner(cluster, topic, options);
}

function callOwner(cluster: Cluster, topic: string, { subscription }: CallOptions): WindowCalls {
  const names = { topic, subscription };
  return {
    async read(signal) {
      const response = await callOptionalAdmin(cluster, topic, getSubscriptionDispatchConfig, names, signal);
      return response && { stored: response.dispatchConfig?.maxUnackedMessages };
    },
    write(maxUnackedMessages, signal) {
      const request = { ...names, dispatchConfig: { maxUnackedMessages } };
      return callOptionalAdmin(cluster, topic, setSubscriptionDispatchConfig, request, signal);
    },
    countConsumers: async (signal) => (await tryDiagnose(cluster, { subscription }, topic, signal))?.consumers,
    isRefused: () =>
      isAdminCallRefused(cluster, topic, getSubscriptionDispatchConfig) ||
      isAdminCallRefused(cluster, topic, setSubscriptionDispatchConfig),
  };
}

function callAdmin(admin: Admin, topic: string, { subscription, createTimeoutMs }: CallOptions): WindowCalls {
  const { subscriptions } = admin;
  let isRefused = false;

  async function attempt<T>(call: () => Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    try {
      return isRefused || signal.aborted ? undefined : await awaitAdmin(admin, call(), createTimeoutMs, signal);
    } catch (error) {
      isRefused ||= isDanubeError(error) && error.code === "PERMISSION_DENIED";
      return undefined;
    }
  }

  return {
    read: (signal) => attempt(async () => ({ stored: await subscriptions.window(topic, subscription) }), signal),
    write: (size, signal) => attempt(() => subscriptions.setWindow(topic, subscription, size).then(() => ({})), signal),
    countConsumers: (signal) =>
      attempt(async () => (await subscriptions.explain(topic, subscription))[0]?.consumers, signal),
    isRefused: () => isRefused,
  };
}
