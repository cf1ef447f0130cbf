import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import * as api from "@opentelemetry/api";
import type { TransportFactory } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { real } from "./real-world.ts";
import { simulated } from "./simulated-world.ts";
import type { Options, RunInWorld } from "./world.ts";

export interface Environment {
  readonly name: string;
  readonly run: RunInWorld;
  /** Matches the titles of the cells that this environment cannot run. */
  readonly omits?: RegExp;
  /** Matches the titles of cells that every sample includes. */
  readonly emphasizes?: RegExp;
  /** Set if the simulation lacks this environment's transport. */
  readonly hasRealSockets?: true;
}

export const environments: Environment[] = [
  { name: "by default", run: simulated("process"), emphasizes: /./ },
  { name: "with an interceptor", run: simulated("process", () => ({ interceptors: [(next) => next] })) },
  {
    name: "with telemetry",
    emphasizes: /later send applies inherited/,
    run: simulated("process", () => ({ telemetry: openTelemetry(api) })),
  },
  // A Worker has no process, and the NestJS client does not recognize a simulated one.
  { name: "in a Worker", run: simulated("Worker"), omits: /process exit|NestJS/ },
  overRealSockets('with transport "node"', { transport: "node" }),
  overRealSockets('with transport "fetch"', { transport: "fetch" }),
  overRealSockets("with a custom transport", { transport: customTransport }),
  // A tunnel delivers Buffers, whose `slice` does not copy.
  { ...overRealSockets("through an HTTP proxy", {}, true), emphasizes: /dead letter stores the values/ },
];

/** `exiting-script.ts` takes the place of the cells about a process's exit. */
function overRealSockets(name: string, options: Options, viaProxy = false): Environment {
  return { name, run: real(options, viaProxy), hasRealSockets: true, omits: /process exit/ };
}

/** The example of the manual. */
function customTransport(
  ...[baseUrl, { interceptors = [] }]: Parameters<TransportFactory>
): ReturnType<TransportFactory> {
  const sessionManager = new Http2SessionManager(baseUrl);
  return { ...createGrpcTransport({ baseUrl, sessionManager, interceptors }), close: () => sessionManager.abort() };
}
