import { readFileSync } from "node:fs";
import process from "node:process";
import type { ConnectOptions } from "../client/options.ts";
import { listedIn, resolveSeeds } from "../cluster/seed-urls.ts";
import { connect, type Danube } from "../entries/main.ts";
import type { TlsOptions } from "../transport/transport-options.ts";
import { generations } from "../wire/generation.ts";
import type { Values } from "./options.ts";
import { tellTrouble } from "./trouble.ts";
import { checked, oneOf, UsageError } from "./usage.ts";
import { inFlags } from "./wording.ts";

const seedOptions = {
  broker: {
    type: "string",
    short: "b",
    multiple: true,
    value: "URL",
    help: "a broker to ask first, or several with commas; may be repeated (default: $DANUBE_URL, or http://127.0.0.1:6650)",
    heading: "To connect",
  },
} as const;

/** The options by which anything of brokers is reached, also their administration. */
export const accessOptions = {
  token: { type: "string", value: "TOKEN", help: "the JWT to send (default: $DANUBE_TOKEN)" },
  "tls-ca": {
    type: "string",
    value: "FILE",
    help: "the authorities to trust, as PEM, for https:// brokers (default: $DANUBE_TLS_CA, or those of Node)",
  },
  "tls-cert": {
    type: "string",
    value: "FILE",
    help: "the client's certificate, as PEM, for brokers that want one (default: $DANUBE_TLS_CERT)",
  },
  "tls-key": {
    type: "string",
    value: "FILE",
    help: "its private key, as PEM (default: $DANUBE_TLS_KEY); $DANUBE_TLS_PASSPHRASE opens it",
  },
  "tls-server-name": {
    type: "string",
    value: "NAME",
    help: "the name that the broker's certificate must have (default: the URL's host)",
  },
  "allow-insecure": { type: "boolean", help: "send the token or API key also without TLS" },
  "map-broker": {
    type: "string",
    multiple: true,
    value: "FROM=TO",
    help: "connect to TO where brokers name the address FROM, as containers do: broker1:6650=localhost:6650; may be repeated",
  },
} as const;

const rareOptions = {
  "api-key": {
    type: "string",
    value: "KEY",
    help: "the API key to exchange for a JWT, at brokers until 0.10 (default: $DANUBE_API_KEY)",
  },
  protocol: {
    type: "string",
    value: "VERSION",
    help: "0.4, 0.5 or 0.6: the generation of the brokers (default: found out)",
  },
  gateway: { type: "boolean", help: "the URL is a gateway to the brokers" },
} as const;

/** The options by which every command that talks to brokers finds them. */
export const connectionOptions: typeof seedOptions & typeof accessOptions & typeof rareOptions = {
  ...seedOptions,
  ...accessOptions,
  ...rareOptions,
};

export type ConnectionValues = Values<typeof connectionOptions>;

/** For brokers whose administration has a port that nothing leads to. */
export const ownPortOption = {
  admin: {
    type: "string",
    value: "URL",
    help: "the port for administration, for brokers before 0.17 that have another one than 50051 (default: $DANUBE_ADMIN_URL, or found by --broker)",
  },
} as const;

/** Of {@link ConnectOptions}, what {@link accessOptions} say. */
interface Access {
  token: string | undefined;
  tls: TlsOptions | undefined;
  allowInsecure: boolean | undefined;
  mapBrokerUrl: ((url: string) => string) | undefined;
}

/** A client for what the command line names. It tells on standard error what waits, and why. */
export function connectTo(values: ConnectionValues, more: Partial<ConnectOptions> = {}): Promise<Danube> {
  return checked(() => {
    const options = { ...connectOptions(values), ...more };
    return connect({ onEvent: tellTrouble(options.createTimeoutMs), ...options });
  });
}

/** The brokers that the user has named, by an option or by the environment. */
export function namedBrokers({ broker }: Values<typeof seedOptions>): readonly string[] | undefined {
  const listed = listedIn(process.env["DANUBE_URL"] ?? "");
  return broker ?? (listed.length > 0 ? listed : undefined);
}

export function connectOptions(values: ConnectionValues): ConnectOptions {
  const brokers = namedBrokers(values) ?? ["http://127.0.0.1:6650"];
  const access = accessOf(values, brokers);
  urlsOf(values, brokers, access);
  // What was typed goes before what the environment says.
  const token = values["api-key"] && values.token === undefined ? undefined : access.token;
  return {
    brokers,
    ...access,
    token,
    apiKey: values["api-key"] ?? (token === undefined ? process.env["DANUBE_API_KEY"] || undefined : undefined),
    protocol: oneOf("protocol", values.protocol, generations),
    gateway: values.gateway,
  };
}

/** What servers at `urls` are told, and how they are trusted. */
export function accessOf(values: Values<typeof accessOptions>, urls: readonly string[]): Access {
  // The environment is there for all commands, also for one that is about a broker without TLS.
  const isPlain = urls.flatMap(listedIn).every((url) => /^http:/i.test(url));
  const pem = (option: "tls-ca" | "tls-cert" | "tls-key") => {
    const variable = `DANUBE_${option.toUpperCase().replace("-", "_")}`;
    const given = values[option];
    return given === undefined
      ? readPem(variable, isPlain ? undefined : process.env[variable] || undefined)
      : readPem(`--${option}`, given);
  };
  const tls = { ca: pem("tls-ca"), cert: pem("tls-cert"), key: pem("tls-key"), serverName: values["tls-server-name"] };
  const hasTls = Object.values(tls).some((value) => value !== undefined);
  const passphrase = process.env["DANUBE_TLS_PASSPHRASE"] || undefined;
  return {
    token: values.token ?? (process.env["DANUBE_TOKEN"] || undefined),
    tls: hasTls ? { ...tls, ...(tls.key !== undefined && passphrase !== undefined && { passphrase }) } : undefined,
    allowInsecure: values["allow-insecure"],
    mapBrokerUrl: values["map-broker"] && mapping(values["map-broker"]),
  };
}

/** The URLs of brokers that were named. Says of a wrong one where it came from. */
export function urlsOf(
  { broker }: Values<typeof seedOptions>,
  brokers: readonly string[],
  { tls }: Pick<Access, "tls">,
): string[] {
  try {
    return resolveSeeds(brokers, tls !== undefined);
  } catch (error) {
    const from = broker ? "--broker" : "DANUBE_URL";
    throw new UsageError(inFlags(error as Error, { brokers: from }));
  }
}

function readPem(from: string, file: string | undefined): string | undefined {
  try {
    return file === undefined ? undefined : readFileSync(file, "utf8");
  } catch (error) {
    // The value may be a key instead of its file's name: as PEM, or in base64, which has no dots.
    const { code, message } = error as NodeJS.ErrnoException;
    const isFileName = /^.{1,255}\.\w{1,5}$/.test(file ?? "");
    const problem = isFileName
      ? message
      : `cannot read the file (${code}); pass the path of a PEM file, not its content`;
    throw new UsageError(`${from}: ${problem}`);
  }
}

/** Brokers name URLs; people know the host and the port. */
function mapping(pairs: readonly string[]): (url: string) => string {
  const addresses = new Map(
    pairs.map((pair) => {
      const [, from, to] = /^(?:https?:\/\/)?([^=/]+)\/?=(.+)$/.exec(pair) ?? [];
      if (from === undefined || to === undefined) {
        throw new UsageError(
          `--map-broker must be FROM=TO, as broker1:6650=localhost:6650, not ${JSON.stringify(pair)}`,
        );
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
