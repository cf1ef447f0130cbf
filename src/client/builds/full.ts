import { createConsumers } from "../../consumer/subscribe.ts";
import { createSchemas } from "../../registry/create-schemas.ts";
import { cancel } from "../../requester/cancel.ts";
import { createRequesters } from "../../requester/create-requester.ts";
import type { TransportTable } from "../../transport/select-transport.ts";
import { createHealth } from "../health.ts";
import type { Build } from "./build.ts";

/** Returns the full-featured build for the given transports. */
export function fullBuild(transports: TransportTable): Build {
  return {
    transports,
    createSchemas,
    createConsumers,
    createRequesters,
    createHealth,
    cancel,
  };
}
