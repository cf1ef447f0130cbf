import { selectTransport } from "../transport/select-transport.ts";
import { nodeTransports } from "../transport/tables/node.ts";
import type { TlsSource } from "../transport/transport-options.ts";
import { createAdminBindings, createAdminRoles, createToken } from "./access.ts";
import type { Admin } from "./admin.ts";
import { createAdminBrokers } from "./brokers.ts";
import { createAdminCalls } from "./calls.ts";
import type { GrowthListener } from "./grow-topic.ts";
import { createAdminNamespaces } from "./namespaces.ts";
import { type AdminOptions, resolveAdminOptions } from "./options.ts";
import { createAdminSubscriptions } from "./subscriptions.ts";
import { createAdminTopics } from "./topics.ts";

/**
 * Creates a client for the admin API. The client does not connect until it sends its first request. An idle connection
 * does not keep the process alive.
 *
 * @throws `TypeError` if the options are invalid.
 *
 * @example
 * ```ts
 * const admin = connectAdmin({ url: "http://127.0.0.1:6650" });
 * await admin.topics.create("/default/orders", { dispatch: "reliable", partitions: 4 });
 * await admin.close();
 * ```
 */
export function connectAdmin(options: AdminOptions<TlsSource> | string): Admin {
  return createAdmin(options);
}

/** Creates an admin client that reports when `topics.create` adds partitions, which its result does not show. */
export function createAdmin(options: AdminOptions<TlsSource> | string, onGrowth?: GrowthListener): Admin {
  const resolved = resolveAdminOptions(options);
  const createTransport = selectTransport({ ...resolved, transport: "auto" }, nodeTransports);
  const calls = createAdminCalls(resolved, createTransport);
  const { close } = calls;
  return {
    topics: createAdminTopics(calls, onGrowth),
    subscriptions: createAdminSubscriptions(calls),
    namespaces: createAdminNamespaces(calls),
    brokers: createAdminBrokers(calls),
    roles: createAdminRoles(calls),
    bindings: createAdminBindings(calls),
    tokens: { create: createToken },
    close,
    [Symbol.asyncDispose]: close,
  };
}
