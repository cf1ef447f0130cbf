// Type tests for stored options. This file is only compiled, by `npm run check`.
import {
  type ConnectOptions,
  connect,
  type Danube,
  type TlsOptions,
  type TransportFactory,
} from "@danube-messaging/client";

declare function dial(tls: TlsOptions | undefined): void;
declare function read(path: string): Promise<string>;
declare const transport: TransportFactory;

/** By default, `tls` in `ConnectOptions` holds only values, so that applications can read them. */
export function reads(options: ConnectOptions): Danube {
  const ca: string | Uint8Array | (string | Uint8Array)[] | undefined = options.tls?.ca;
  const { cert, key }: TlsOptions = options.tls ?? {};
  dial(options.tls);
  const optionsOrUrl: ConnectOptions | string = Math.random() < 0.5 ? options : "http://localhost:6650";
  connect(optionsOrUrl);
  return connect({ ...options, transport: (url, { tls }) => transport(url, { tls: { ca, cert, key, ...tls } }) });
}

export function functions(brokers: string): void {
  connect({ brokers, tls: { ca: () => read("ca.pem"), serverName: "broker" } });
  connect({ brokers, tls: async () => ({ ca: await read("ca.pem") }) });
  const typedOptions: ConnectOptions = { brokers, tls: { ca: () => read("ca.pem") } };
  connect(typedOptions);
  // @ts-expect-error: code that reads ConnectOptions does not expect a function
  const values: ConnectOptions = typedOptions;
  connect(values);
}
