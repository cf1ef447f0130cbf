import { type ConsumersOptions, createConsumers } from "../../consumer/consumers.ts";
import { everyGeneration } from "../../protocol/dialects.ts";
import { createSchemas } from "../../registry/create-schemas.ts";
import { cancel } from "../../tasks/cancel.ts";
import { createRequesters } from "../../tasks/requesters.ts";
import type { TransportTable } from "../../transport/select-transport.ts";
import { createHealth } from "../health.ts";
import type { Build } from "./build.ts";

/** Features that only the entry point for Node, Deno and Bun includes. */
type ServerFeatures = Pick<ConsumersOptions, "loadRepairs" | "warnsOfUnsubscribedTopics">;

/** Returns the full-featured build for the given transports. */
export function fullBuild(transports: TransportTable, serverFeatures: ServerFeatures = {}): Build {
  return {
    transports,
    createProtocol: everyGeneration,
    createSchemas,
    createConsumers: (context, options) => createConsumers(context, { ...options, ...serverFeatures }),
    createRequesters,
    createHealth,
    cancel,
  };
}
