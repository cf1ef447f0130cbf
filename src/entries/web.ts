/**
 * The publish-only client for browsers and edge runtimes, over gRPC-Web. In those runtimes, the package root resolves
 * to this entry point (conditions `browser` and `edge-light`). Start with {@link connect}.
 *
 * @module
 */

import { publishOnlyBuild } from "../client/builds/publish-only.ts";
import { connectOnHost } from "../client/connect-on-host.ts";
import type { Danube } from "../client/danube.ts";
import type { ConnectOptions } from "../client/options.ts";
import { checkConnectArguments } from "../client/signatures.ts";
import { webTransports } from "../transport/tables/web.ts";

export * from "./public.ts";

/**
 * Creates a publish-only client. This function performs no I/O. `brokers` must be the URL of a gRPC-Web proxy. See
 * `examples/edge/envoy.yaml` for a proxy configuration.
 *
 * The following features require `@danube-messaging/client/web/full`:
 *
 * - `subscribe`, `createRequester`, `cancel`, `health` and `schemas`. These fail with `UNSUPPORTED`.
 * - Telemetry, interceptors and custom transports.
 *
 * @throws `TypeError` if the options are invalid or unsupported.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: "https://danube.example.com", token });
 * const { send } = await danube.createProducer({ topic: "/default/clicks", name: "page" });
 * button.onclick = () => send("clicked", { attributes: { page: location.pathname } });
 * ```
 */
export function connect(options: ConnectOptions | string | readonly string[]): Danube {
  checkConnectArguments(arguments);
  return connectOnHost(options, publishOnlyBuild(webTransports, "@danube-messaging/client/web/full"));
}
