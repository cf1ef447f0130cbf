import type { Transport } from "@connectrpc/connect";
import type { CreateTransport } from "./broker-transport.ts";
import type { BrokerTransportOptions, DialOptions, TransportOptions } from "./transport-options.ts";

/**
 * Names of the built-in transports.
 *
 * - `"auto"`: the default transport for the runtime.
 * - `"socket"`: gRPC over this library's HTTP/2 implementation. Requires a runtime with TCP sockets.
 * - `"node"`: gRPC over `node:http2`. Available in Node, Deno and Bun.
 * - `"fetch"`: the runtime's `fetch`. Requires a gRPC-Web proxy, except on Deno, and on Bun 1.5 or later with TLS.
 */
export type TransportName = "auto" | "node" | "socket" | "fetch";

/**
 * Creates a custom Connect transport for a broker URL. If the transport has a `close` method, the client calls it to
 * close the connection. Calls may reject with a {@link CallFailure}.
 *
 * @example
 * ```ts
 * import { Buffer } from "node:buffer";
 * import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
 *
 * const toBuffer = (pem: string | Uint8Array) => Buffer.from(pem);
 * const ignore = () => {};
 *
 * class SessionManager extends Http2SessionManager {
 *   override async request(...args: Parameters<Http2SessionManager["request"]>) {
 *     const stream = await super.request(...args);
 *     // abort() removes Connect's listener, so a late TLS error would end the process. Calls still get the error.
 *     stream.session?.off("error", ignore).on("error", ignore);
 *     return stream;
 *   }
 * }
 *
 * const transport: TransportFactory = (baseUrl, { tls = {}, interceptors = [] }) => {
 *   const sessionManager = new SessionManager(baseUrl, undefined, {
 *     ...(tls.ca && { ca: [tls.ca].flat().map(toBuffer) }),
 *     ...(tls.cert && tls.key && { cert: toBuffer(tls.cert), key: toBuffer(tls.key), passphrase: tls.passphrase }),
 *     ...(tls.serverName && { servername: tls.serverName }),
 *   });
 *   return { ...createGrpcTransport({ baseUrl, sessionManager, interceptors }), close: () => sessionManager.abort() };
 * };
 * const danube = connect({ brokers: "http://localhost:6650", transport });
 * ```
 */
export type TransportFactory = (url: string, options: TransportOptions) => Transport & { close?(): void };

/** A transport provided by an entry point. */
export interface BuiltInTransport {
  readonly create: CreateTransport;
  /** The variant that supports interceptors. Omitted if the entry point has none. */
  readonly createIntercepted?: CreateTransport;
  /**
   * A function that validates the dial options and throws a `TypeError` if they are invalid. If the transport does not
   * support TLS and proxy settings, this is instead a string that explains why.
   */
  readonly checkDialOptions: ((options: DialOptions) => void) | string;
}

/**
 * The transports of an entry point. The entry for an unavailable transport is a string that explains why it is
 * unavailable. The `exports` conditions in package.json select the table, so no runtime detection is needed.
 */
export type TransportTable = { readonly [name in TransportName]: BuiltInTransport | string } & {
  /** Adapts a custom transport. */
  readonly adapt: ((create: TransportFactory, options: DialOptions) => CreateTransport) | string;
};

export const transportNames: readonly string[] = ["auto", "node", "socket", "fetch"];

export interface TransportChoice extends BrokerTransportOptions {
  transport: TransportName | TransportFactory;
}

/** Returns the selected transport. Throws a `TypeError` if it is unavailable or does not support the options. */
export function selectTransport(options: TransportChoice, table: TransportTable): CreateTransport {
  const { transport, proxy, interceptors = [] } = options;
  const { adapt } = table;
  if (typeof transport === "function") {
    if (typeof adapt === "string") {
      throw new TypeError(`"transport" cannot be a function in this entry point: ${adapt}`);
    }
    rejectDialOptions({ proxy }, "a custom transport opens its own connections");
    return adapt(transport, options);
  }
  const builtIn = table[transport];
  if (typeof builtIn === "string") {
    throw new TypeError(`"transport" cannot be "${transport}" in this environment: ${builtIn}`);
  }
  if (typeof builtIn.checkDialOptions === "string") {
    rejectDialOptions(options, builtIn.checkDialOptions);
  } else {
    builtIn.checkDialOptions(options);
  }
  if (interceptors.length === 0) {
    return builtIn.create;
  }
  if (!builtIn.createIntercepted) {
    throw new TypeError(`"interceptors" is not supported in this entry point: ${adapt}`);
  }
  return builtIn.createIntercepted;
}

function rejectDialOptions({ tls, proxy }: DialOptions, reason: string): void {
  const settings = Object.entries(tls ?? {}).map(([name, value]) => [`tls.${name}`, value]);
  for (const [name, value] of [["proxy", proxy], ["tls", typeof tls === "function" || undefined], ...settings]) {
    if (value !== undefined) {
      throw new TypeError(`"${name}" is not supported by this transport: ${reason}`);
    }
  }
}
