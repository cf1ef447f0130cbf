// How Danube's own command is told where to connect. This one follows it only when asked: scripts go on writing to where they always did.

import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { parse, TomlError } from "smol-toml";
import type { Options } from "./options.ts";
import { printError } from "./output.ts";
import { UsageError } from "./usage.ts";

export const contextOptions: Options = {
  endpoint: { type: "string", value: "URL", help: "the same as --broker" },
  context: {
    type: "string",
    value: "NAME",
    help: "a context of Danube's own command, from its contexts.toml; current is where that command would connect",
  },
};

type Settings = Record<string, string | undefined>;

const variable = (name: string) => process.env[name] || undefined;
const fileOf = () =>
  join(
    variable("DANUBE_CONFIG_DIR") ?? join(variable("XDG_CONFIG_HOME") ?? join(homedir(), ".config"), "danube"),
    "contexts.toml",
  );

interface ContextsFile {
  current?: unknown;
  contexts?: Readonly<Record<string, unknown>>;
}

function readContexts(file: string): ContextsFile {
  try {
    // A byte order mark is not TOML, but editors on Windows add one.
    const text = existsSync(file) ? new TextDecoder().decode(readFileSync(file)) : "";
    return parse(text, { integersAsBigInt: "asNeeded" });
  } catch (error) {
    // The parser's message quotes the lines around the error, which may have a token.
    const problem =
      error instanceof TomlError
        ? `line ${error.line} of ${file} is not valid TOML (column ${error.column})`
        : (error as Error).message;
    throw new UsageError(`--context: ${problem}`);
  }
}

function settingsIn(table: unknown): Settings {
  const scalars = Object.entries(Object(table)).filter(([, value]) => typeof value !== "object");
  return Object.fromEntries(scalars.map(([name, value]) => [name, String(value)]));
}

function settingsOf(given: string): Settings {
  const { current, contexts = {} } = readContexts(fileOf());
  const all = new Map(Object.entries(contexts).map(([name, table]) => [name, settingsIn(table)]));
  const isCurrent = given === "current" && !all.has(given);
  const name = isCurrent ? (variable("DANUBE_CONTEXT") ?? (current as string | undefined)) : given;
  const settings = name ? all.get(name) : {};
  const endpoint = (isCurrent && variable("DANUBE_ENDPOINT")) || settings?.["endpoint"];
  if (!settings || !endpoint) {
    throw new UsageError(
      `--context: ${fileOf()} has no context ${name ?? "that is current"}, but: ${[...all.keys()].join(", ") || "none"}`,
    );
  }
  return { ...settings, endpoint };
}

/** Turns `--endpoint` and `--context` into this command's own options. As there, flags go before variables, and these before the context. */
export function withContext({ endpoint, context, ...values }: Record<string, unknown>): Record<string, unknown> {
  if (endpoint !== undefined && values["broker"] !== undefined) {
    throw new UsageError("--endpoint and --broker exclude each other");
  }
  if (context === undefined) {
    return endpoint === undefined ? values : { ...values, broker: [endpoint] };
  }
  const settings = settingsOf(String(context));
  const setting = (name: string) => variable(`DANUBE_${name.toUpperCase()}`) ?? settings[name];
  const url = String(endpoint ?? settings["endpoint"]);
  const isSecure =
    /^(true|1)$/.test(setting("tls") ?? "") || url.startsWith("https:") || setting("tls_ca") !== undefined;
  const tls = {
    "tls-ca": setting("tls_ca"),
    "tls-cert": setting("tls_cert"),
    "tls-key": setting("tls_key"),
    "tls-server-name": setting("tls_domain"),
  };
  return {
    broker: [isSecure ? url.replace(/^(https?:\/\/)?/, "https://") : url],
    token: setting("token"),
    ...(isSecure && tls),
    ...values,
  };
}

/** Tells a user who has named no broker that the other command would connect elsewhere. */
export function hintAtContext({ broker, admin }: Record<string, unknown>): void {
  try {
    const isNamed = broker ?? admin ?? variable("DANUBE_URL") ?? variable("DANUBE_ADMIN_URL");
    if (!isNamed && !/^http:\/\/(127\.0\.0\.1|localhost):6650\/?$/.test(settingsOf("current")["endpoint"] ?? "")) {
      const which = variable("DANUBE_ENDPOINT") ? "DANUBE_ENDPOINT" : "the current context of Danube's own command";
      printError(`danube: ${which} names another broker than that of this machine; --context current uses it`);
    }
  } catch {
    // There is none.
  }
}
