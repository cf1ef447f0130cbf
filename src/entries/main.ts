/**
 * The Danube client: finds the broker that serves a topic, publishes to it over gRPC, and follows the topic through
 * restarts and moves. Start with {@link connect}.
 *
 * @module @danube-messaging/client
 */

import "../lib/node-version.ts";
import { fullBuild } from "../client/builds/full.ts";
import { connectWith } from "../client/create-client.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import type { TelemetryOptions } from "../client/telemetry.ts";
import { nodeTransports } from "../transport/tables/node.ts";
import type { TlsSource } from "../transport/transport-options.ts";

export * from "./public.ts";

/**
 * Creates a client. It does no I/O: the first call that needs a connection opens it.
 *
 * Throws `TypeError` for wrong options.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: ["http://127.0.0.1:6650"] });
 * const { send, close } = await danube.createProducer({ topic: "/default/events", name: "web" });
 * await send("hello", { attributes: { source: "readme" } });
 * await close();
 * await danube.close();
 * ```
 */
export function connect(options: (ConnectOptions<TlsSource> & TelemetryOptions) | string | readonly string[]): Danube {
  const loadRepairs = () => import("../consumer/repair/repaired-consumer.ts");
  return connectWith(options, fullBuild(nodeTransports, { loadRepairs, warnsOfUnsubscribedTopics: true }));
}
