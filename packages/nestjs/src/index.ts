export { DanubeClient, type DanubeClientOptions, DanubeRecord } from "./client.ts";
export type { DanubeHealth } from "./common.ts";
export { DanubeContext } from "./context.ts";
export type { DanubeHandlerOptions } from "./handler-options.ts";
export { DanubeServer, type DanubeServerOptions } from "./server.ts";
