// Reads the connection contexts of the official Danube CLI. A context is used only if `--context` is passed, so that
// switching contexts never redirects an existing script to another cluster.

import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { parse, TomlError } from "smol-toml";
import type { Options } from "./options.ts";
import { printError } from "./output.ts";
import { UsageError } from "./usage.ts";

export const contextOptions: Options = {
  endpoint: { type: "string", value: "URL", help: "alias for --broker" },
  context: {
    type: "string",
    value: "NAME",
    help: 'connect using a context from the contexts.toml file of the official Danube CLI; "current" selects the active context',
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
    // TextDecoder strips the byte order mark, which Windows editors add but TOML does not allow.
    const text = existsSync(file) ? new TextDecoder().decode(readFileSync(file)) : "";
    return parse(text, { integersAsBigInt: "asNeeded" });
  } catch (error) {
    // Omit the parser's message: it quotes the lines around the error, which may contain a token.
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
      `--context: ${name === undefined ? "no current context" : "context not found"} in ${fileOf()}; available contexts: ${[...all.keys()].join(", ") || "none"}`,
    );
  }
  return { ...settings, endpoint };
}

/**
 * Translates `--endpoint` and `--context` into connection options. As in the official CLI, flags override environment
 * variables, and environment variables override the context.
 */
export function withContext({ endpoint, context, ...values }: Record<string, unknown>): Record<string, unknown> {
  if (endpoint !== undefined && values["broker"] !== undefined) {
    throw new UsageError("--endpoint and --broker are mutually exclusive");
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

/** Warns if the CLI falls back to the default broker while the official CLI is configured to use a different broker. */
export function hintAtContext({ broker, admin }: Record<string, unknown>): void {
  try {
    const isNamed = broker ?? admin ?? variable("DANUBE_URL") ?? variable("DANUBE_ADMIN_URL");
    if (!isNamed && !/^http:\/\/(127\.0\.0\.1|localhost):6650\/?$/.test(settingsOf("current")["endpoint"] ?? "")) {
      const which = variable("DANUBE_ENDPOINT") ? "DANUBE_ENDPOINT" : "the current context of the official Danube CLI";
      printError(`danube: ${which} does not point to the default local broker; pass --context current to use it`);
    }
  } catch {
    // No usable current context.
  }
}
