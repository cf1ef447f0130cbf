/**
 * The Danube client for Node, Deno and Bun. It publishes and consumes messages over gRPC, and reconnects automatically
 * when a broker restarts or a topic moves. Start with {@link connect}.
 *
 * @module @danube-messaging/client
 */

import "../lib/node-version.ts";
import { fullBuild } from "../client/builds/full.ts";
import { connectOnHost } from "../client/connect-on-host.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import { checkConnectArguments } from "../client/signatures.ts";
import type { TelemetryOptions } from "../client/telemetry.ts";
import { isWorkerd } from "../lib/runtime-version.ts";
import { watchUnsubscribedTopics } from "../provisioning/unsubscribed-topics.ts";
import { nodeTransports } from "../transport/tables/node.ts";

export * from "./public.ts";

/**
 * Creates a client. This function performs no I/O. The client opens connections on first use.
 *
 * @throws `TypeError` if the options are invalid.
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
export function connect(options: (ConnectOptions & TelemetryOptions) | string | readonly string[]): Danube {
  checkConnectArguments(arguments);
  const build = { ...fullBuild(nodeTransports), ...(!isWorkerd && { watchUnsubscribedTopics }) };
  return connectOnHost(options, build);
}
