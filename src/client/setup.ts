import { type ClientState, createClientState } from "../cluster/client-state.ts";
import type { WaitUntil } from "../lib/event-loop.ts";
import type { ProducerMemoryCache } from "../producer/cache/memory-cache.ts";
import { openCache, type ProducerStateStore } from "../producer/cache/snapshot.ts";
import { createGrowthWatchers, type WatchGrowth } from "../producer/diagnostics/growth-watcher.ts";
import type { SendOutages } from "../producer/diagnostics/send-stalls.ts";
import { createSharedRoutes, type RouteProvider } from "../producer/routing.ts";
import type { CreateTransport } from "../transport/broker-transport.ts";
import { selectTransport } from "../transport/select-transport.ts";
import type { Build } from "./builds/build.ts";
import type { createLeakWarnings } from "./leak-warnings.ts";
import { type ConnectArgument, type ResolvedOptions, resolveOptions } from "./options.ts";
import { type ClientTelemetry, createClientTelemetry } from "./telemetry.ts";

/**
 * The configuration and shared state of a client. It holds no promises, timers or connections, so it can be shared
 * between the requests of a Cloudflare Worker.
 */
export interface ClientSetup {
  readonly build: Build;
  readonly options: ResolvedOptions;
  readonly createTransport: CreateTransport;
  readonly state: ClientState;
  readonly cache: ProducerStateStore | undefined;
  readonly routeFor: RouteProvider;
  readonly sendOutages: SendOutages;
  readonly watchGrowth: WatchGrowth;
  readonly telemetry: ClientTelemetry | undefined;
  /** Omitted in Workers, whose clients and producers end with their request. */
  readonly createLeakWarnings?: typeof createLeakWarnings;
  /** Set in Workers, which create one client per request. */
  readonly isPerRequest?: boolean;
  /** Producers set up by earlier requests of a Worker. */
  readonly memoryCache?: ProducerMemoryCache;
  readonly waitUntil?: WaitUntil | undefined;
}

/** Resolves the arguments of `connect`. Throws a `TypeError` if an option is invalid or unsupported in this build. */
export function createSetup(argument: ConnectArgument, build: Build): ClientSetup {
  const options = resolveOptions(argument);
  const createTransport = selectTransport(options, build.transports);
  build.checkOptions?.(options);
  const state = createClientState(options);
  return {
    build,
    options,
    createTransport,
    state,
    cache: options.cache && openCache(options.cache, options, state),
    routeFor: createSharedRoutes(),
    sendOutages: new Map(),
    watchGrowth: createGrowthWatchers(),
    telemetry: options.telemetry && createClientTelemetry(options.telemetry),
  };
}
