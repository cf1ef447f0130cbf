/**
 * The full client for browsers and edge runtimes, over gRPC-Web. Start with {@link connect}.
 *
 * @module
 */

import { fullBuild } from "../client/builds/full.ts";
import { connectOnHost } from "../client/connect-on-host.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import { checkConnectArguments } from "../client/signatures.ts";
import type { TelemetryOptions } from "../client/telemetry.ts";
import { fullWebTransports } from "../transport/tables/web-full.ts";

export * from "./public.ts";

/**
 * Creates a client. This function performs no I/O. `brokers` must be the URL of a gRPC-Web proxy. See
 * `examples/edge/envoy.yaml` for a proxy configuration.
 *
 * @throws `TypeError` if the options are invalid or unsupported. The `"node"` and `"socket"` transports are not
 * supported. `tls.ca`, `tls.cert`, `tls.key` and `tls.serverName` are not supported either, because the runtime decides
 * which certificates to trust.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: "https://danube.example.com", token });
 * const chat = await danube.subscribe({ topic: "/default/chat", subscription: "page" });
 * await chat.run((message) => console.log(message.text()));
 * ```
 */
export function connect(options: (ConnectOptions & TelemetryOptions) | string | readonly string[]): Danube {
  checkConnectArguments(arguments);
  return connectOnHost(options, fullBuild(fullWebTransports));
}
