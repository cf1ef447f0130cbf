import type { Interceptor } from "@connectrpc/connect";

/** TLS settings for broker connections. Certificates and keys are PEM data, not file paths. */
export interface TlsOptions {
  /** CA certificates to trust, in PEM format. Default: the runtime's trust store. */
  ca?: string | Uint8Array | (string | Uint8Array)[] | undefined;
  /** Client certificate for mutual TLS, in PEM format. Append any intermediate certificates. Requires `key`. */
  cert?: string | Uint8Array | undefined;
  /** Private key for `cert`, in PEM format. */
  key?: string | Uint8Array | undefined;
  /** Passphrase that decrypts `key`. Required if the key is encrypted. */
  passphrase?: string | undefined;
  /** Host name to verify the broker's certificate against. Default: the host of the broker URL. */
  serverName?: string | undefined;
}

/**
 * A variant of {@link TlsOptions} in which each setting can also be a function. The function returns the value or a
 * promise of the value. The client calls the function for each new connection.
 */
export type TlsSettings = {
  [name in keyof TlsOptions]:
    | TlsOptions[name]
    | (() => NonNullable<TlsOptions[name]> | Promise<NonNullable<TlsOptions[name]>>);
};

/** TLS settings, or a function that returns them. See `ConnectOptions.tls`. */
export type TlsSource = TlsSettings | (() => TlsSettings | Promise<TlsSettings>);

/** Options passed to a {@link TransportFactory}. A client uses the same options for every broker. */
export interface TransportOptions {
  /** TLS settings for `https://` URLs. The client resolves function-valued settings before it creates the transport. */
  tls?: TlsOptions | undefined;
  /** Connect interceptors to apply to every call. */
  interceptors?: Interceptor[] | undefined;
}

/** Options for connecting to brokers. */
export interface DialOptions {
  /** TLS settings, which are resolved for each connection attempt. */
  tls?: TlsSource | undefined;
  /** URL of the HTTP proxy for all connections. */
  proxy?: string | undefined;
  /** Timeout in milliseconds for the proxy's response and for function-valued TLS settings. Default: 5,000. */
  dialTimeoutMs?: number | undefined;
  /** Called repeatedly while a broker with pending calls is unresponsive. */
  onUnresponsive?: (() => void) | undefined;
  /** Called whenever a broker advertises its limit of concurrent streams per connection. */
  onMaxStreams?: ((count: number) => void) | undefined;
}

/** Options for the built-in transports. */
export interface BrokerTransportOptions extends DialOptions {
  /** Whether an earlier transport of this client to the same URL has failed. */
  isReplacement?: boolean | undefined;
  /** Connect interceptors to apply to every call. */
  interceptors?: Interceptor[] | undefined;
}
