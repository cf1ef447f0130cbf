import { readFileSync } from "node:fs";
import process from "node:process";
import type { ConnectOptions } from "../client/options.ts";
import { resolveSeeds, splitAddresses } from "../cluster/routing/brokers-option.ts";
import { connect, type Danube } from "../entries/main.ts";
import type { TlsOptions } from "../transport/transport-options.ts";
import { toCliMessage } from "./error-messages.ts";
import { createEventReporter } from "./event-reporter.ts";
import type { Values } from "./options.ts";
import { UsageError, unreadableFileError, withUsageErrors } from "./usage.ts";

export const defaultBroker = "http://127.0.0.1:6650";

const seedOptions = {
  broker: {
    type: "string",
    short: "b",
    multiple: true,
    value: "URL",
    help: "seed broker URLs, comma-separated; may be repeated (default: $DANUBE_URL, or http://127.0.0.1:6650)",
    heading: "Connection",
  },
} as const;

/** Authentication, TLS and address options shared by the client and the admin API. */
export const accessOptions = {
  token: { type: "string", value: "TOKEN", help: "JWT for authentication (default: $DANUBE_TOKEN)" },
  "tls-ca": {
    type: "string",
    value: "FILE",
    help: "trusted CA certificates (PEM) for https:// brokers (default: $DANUBE_TLS_CA, or Node's CA store)",
  },
  "tls-cert": {
    type: "string",
    value: "FILE",
    help: "client certificate (PEM) for mutual TLS (default: $DANUBE_TLS_CERT)",
  },
  "tls-key": {
    type: "string",
    value: "FILE",
    help: "client private key (PEM); set $DANUBE_TLS_PASSPHRASE if it is encrypted (default: $DANUBE_TLS_KEY)",
  },
  "tls-server-name": {
    type: "string",
    value: "NAME",
    help: "host name to verify the broker's certificate against (default: the URL's host)",
  },
  "allow-insecure": { type: "boolean", help: "allow sending the token without TLS" },
  "map-broker": {
    type: "string",
    multiple: true,
    value: "FROM=TO",
    help: "replace an advertised broker address, such as broker1:6650=localhost:6650 for a broker in a container; may be repeated",
  },
} as const;

const advancedOptions = {
  gateway: { type: "boolean", help: "treat the broker URL as a gateway and send all requests to it" },
} as const;

/** The options of every command that connects to brokers as a client. */
export const connectionOptions: typeof seedOptions & typeof accessOptions & typeof advancedOptions = {
  ...seedOptions,
  ...accessOptions,
  ...advancedOptions,
};

export type ConnectionValues = Values<typeof connectionOptions>;

/** The `--admin` option, for another way to the admin API, such as past a proxy that blocks it. */
export const adminUrlOption = {
  admin: {
    type: "string",
    value: "URL",
    help: "admin API URL, such as an --admin-listen port (default: --broker, or else $DANUBE_ADMIN_URL or $DANUBE_URL)",
  },
} as const;

/** The {@link ConnectOptions} that {@link accessOptions} control. */
interface AccessSettings {
  token: string | undefined;
  tls: TlsOptions | undefined;
  allowInsecure: boolean | undefined;
  mapBrokerUrl: ((url: string) => string) | undefined;
}

/** Creates a client from the command line options. Warnings and connection problems go to standard error. */
export function connectClient(values: ConnectionValues, overrides: Partial<ConnectOptions> = {}): Promise<Danube> {
  return withUsageErrors(() => {
    const options = { ...resolveConnectOptions(values), ...overrides };
    return connect({ onEvent: createEventReporter(options.createTimeoutMs), ...options });
  });
}

/** The brokers specified with `--broker` or `DANUBE_URL`, if any. */
export function configuredBrokers({ broker }: Values<typeof seedOptions>): readonly string[] | undefined {
  const envUrls = splitAddresses(process.env["DANUBE_URL"] ?? "");
  return broker ?? (envUrls.length > 0 ? envUrls : undefined);
}

export function resolveConnectOptions(values: ConnectionValues): ConnectOptions {
  const brokers = configuredBrokers(values) ?? [defaultBroker];
  const access = resolveAccess(values, brokers);
  resolveBrokerUrls(values, brokers, access);
  return { brokers, ...access, gateway: values.gateway };
}

/** Whether every URL says `http://`. */
export function arePlaintext(urls: readonly string[]): boolean {
  return urls.flatMap(splitAddresses).every((url) => /^http:/i.test(url));
}

/** Resolves the credentials and TLS settings for the servers at `urls`. */
export function resolveAccess(values: Values<typeof accessOptions>, urls: readonly string[]): AccessSettings {
  // TLS environment variables apply to every invocation, so ignore them for plaintext brokers.
  const isPlaintext = arePlaintext(urls);
  const loadPem = (option: "tls-ca" | "tls-cert" | "tls-key") => {
    const variable = `DANUBE_${option.toUpperCase().replace("-", "_")}`;
    const file = values[option];
    return file === undefined
      ? readPem(variable, isPlaintext ? undefined : process.env[variable] || undefined)
      : readPem(`--${option}`, file);
  };
  const tls = {
    ca: loadPem("tls-ca"),
    cert: loadPem("tls-cert"),
    key: loadPem("tls-key"),
    serverName: values["tls-server-name"],
  };
  const hasTls = Object.values(tls).some((value) => value !== undefined);
  const passphrase = process.env["DANUBE_TLS_PASSPHRASE"] || undefined;
  return {
    token: values.token ?? (process.env["DANUBE_TOKEN"] || undefined),
    tls: hasTls ? { ...tls, ...(tls.key !== undefined && passphrase !== undefined && { passphrase }) } : undefined,
    allowInsecure: values["allow-insecure"],
    mapBrokerUrl: values["map-broker"] && parseBrokerMapping(values["map-broker"]),
  };
}

/** Normalizes broker URLs. If a URL is invalid, the error names the flag or environment variable that supplied it. */
export function resolveBrokerUrls(
  { broker }: Values<typeof seedOptions>,
  brokers: readonly string[],
  { tls }: Pick<AccessSettings, "tls">,
): string[] {
  try {
    return resolveSeeds(brokers, tls !== undefined);
  } catch (error) {
    const source = broker ? "--broker" : "DANUBE_URL";
    throw new UsageError(toCliMessage(error as Error, { brokers: source }));
  }
}

function readPem(source: string, file: string | undefined): string | undefined {
  try {
    return file === undefined ? undefined : readFileSync(file, "utf8");
  } catch (error) {
    throw unreadableFileError(source, file ?? "", error, "PEM file");
  }
}

/** Parses `--map-broker` pairs into a function that rewrites advertised broker URLs, matching on host and port. */
function parseBrokerMapping(pairs: readonly string[]): (url: string) => string {
  const addresses = new Map(
    pairs.map((pair) => {
      const [, from, to] = /^(?:https?:\/\/)?([^=/]+)\/?=(.+)$/.exec(pair) ?? [];
      if (from === undefined || to === undefined) {
        throw new UsageError("--map-broker must be FROM=TO, such as broker1:6650=localhost:6650");
      }
      return [from, to];
    }),
  );
  return (url) => {
    const { protocol, host } = new URL(url);
    const to = addresses.get(host);
    return to === undefined ? url : /^https?:/.test(to) ? to : `${protocol}//${to}`;
  };
}
