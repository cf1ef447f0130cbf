/**
 * The Danube client for browsers and edge runtimes: the same as the main entry point, over gRPC-Web by `fetch`, to an Envoy
 * in front of the brokers. Bundlers find it under the package's own name (conditions `browser` and `edge-light`). Start with
 * {@link connect}.
 *
 * @module
 */

import { createClient } from "./client.ts";
import type { Danube } from "./danube.ts";
import type { ConnectOptions } from "./options.ts";
import { newestOnly } from "./protocol/newest-only.ts";
import { noSchemas } from "./schema/no-schemas.ts";
import { webTransports } from "./transport/tables/web.ts";
import type { TlsSource } from "./transport/transport-options.ts";

export * from "./public.ts";

/**
 * Makes a client. Does no I/O. `brokers` is the URL of the proxy: an Envoy with gRPC-Web, as in `examples/edge/envoy.yaml`;
 * brokers themselves do not speak what `fetch` does.
 *
 * It is made to be small: interceptors, transports of your own, `danube.schemas` and brokers before 0.6 are in `@danube-messaging/client/web/full`,
 * which is otherwise the same.
 *
 * Throws `TypeError` for wrong options, and for those that cannot be honoured: the above, `transport: "node"` and `"socket"`, and of
 * `tls` the settings `ca`, `cert`, `key` and `serverName`. Browsers and edge runtimes decide themselves whom they trust.
 *
 * @example
 * ```ts
 * const danube = connect({ brokers: "https://danube.example.com", token });
 * const { send } = await danube.createProducer({ topic: "/default/clicks", name: "page" });
 * button.onclick = () => send("clicked", { attributes: { page: location.pathname } });
 * ```
 */
export function connect(options: ConnectOptions<TlsSource> | string | readonly string[]): Danube {
  return createClient(options, { transports: webTransports, protocol, schemas });
}

const full = "@danube-messaging/client/web/full";
const protocol = newestOnly(full);
const schemas = noSchemas(full);
