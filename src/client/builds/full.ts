import { hasSubscription } from "../../consumer/provisioning/subscription-presence.ts";
import { type ConsumersOptions, createConsumers } from "../../consumer/subscribe.ts";
import { createSchemas } from "../../registry/create-schemas.ts";
import { cancel } from "../../requester/cancel.ts";
import { createRequesters } from "../../requester/create-requester.ts";
import type { TransportTable } from "../../transport/select-transport.ts";
import { createHealth } from "../health.ts";
import type { Build } from "./build.ts";

/** Features that only the entry point for Node, Deno and Bun includes. */
type ServerFeatures = Pick<ConsumersOptions, "warnsOfUnsubscribedTopics">;

/** Returns the full-featured build for the given transports. */
export function fullBuild(transports: TransportTable, serverFeatures: ServerFeatures = {}): Build {
  return {
    transports,
    createSchemas,
    createConsumers: (context, options) => createConsumers(context, { ...options, ...serverFeatures }),
    createRequesters,
    createHealth,
    hasSubscription,
    cancel,
  };
}
