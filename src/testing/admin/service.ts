import type { ConnectRouter } from "@connectrpc/connect";
import { type AccessRecords, registerSecurityAdmin } from "./access.ts";
import { registerBrokerAdmin, registerNamespaceAdmin } from "./brokers.ts";
import type { AdminServiceOptions } from "./cluster.ts";
import { registerTopicAdmin } from "./topics.ts";

/**
 * Registers a broker's admin API, which uses the error messages of Danube 0.15.1. The roles and bindings in `access`
 * are shared by all brokers.
 */
export function registerAdminServices(
  router: ConnectRouter,
  options: AdminServiceOptions,
  access: AccessRecords,
): void {
  registerBrokerAdmin(router, options);
  registerNamespaceAdmin(router, options);
  registerTopicAdmin(router, options);
  registerSecurityAdmin(router, options, access);
}
