/**
 * The admin API for a Danube cluster: topics, subscriptions, namespaces, brokers and permissions. Start with
 * {@link connectAdmin}.
 *
 * @module @danube-messaging/client/admin
 */

import "../lib/node-version.ts";

export type * from "../admin/admin.ts";
export { connectAdmin } from "../admin/connect-admin.ts";
export type { AdminOptions } from "../admin/options.ts";
export { type Deployment, deployTopic } from "../client/deployment/deploy-topic.ts";
