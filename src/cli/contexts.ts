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

const readEnv = (name: string) => process.env[name] || undefined;
const contextsFilePath = () =>
  join(
    readEnv("DANUBE_CONFIG_DIR") ?? join(readEnv("XDG_CONFIG_HOME") ?? join(homedir(), ".config"), "danube"),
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

function toSettings(table: unknown): Settings {
  const scalars = Object.entries(Object(table)).filter(([, value]) => typeof value !== "object");
  return Object.fromEntries(scalars.map(([name, value]) => [name, String(value)]));
}

function loadSettings(requestedName: string): Settings {
  const { current, contexts = {} } = readContexts(contextsFilePath());
  const settingsByName = new Map(Object.entries(contexts).map(([name, table]) => [name, toSettings(table)]));
  const isCurrent = requestedName === "current" && !settingsByName.has(requestedName);
  const name = isCurrent ? (readEnv("DANUBE_CONTEXT") ?? (current as string | undefined)) : requestedName;
  const settings = name ? settingsByName.get(name) : {};
  const endpoint = (isCurrent && readEnv("DANUBE_ENDPOINT")) || settings?.["endpoint"];
  if (!settings || !endpoint) {
    throw new UsageError(
      `--context: ${name === undefined ? "no current context" : "context not found"} in ${contextsFilePath()}; available contexts: ${[...settingsByName.keys()].join(", ") || "none"}`,
    );
  }
  return { ...settings, endpoint };
}

/**
 * Translates `--endpoint` and `--context` into connection options. As in the official CLI, flags override environment
 * variables, and environment variables override the context.
 */
export function applyContext({ endpoint, context, ...values }: Record<string, unknown>): Record<string, unknown> {
  if (endpoint !== undefined && values["broker"] !== undefined) {
    throw new UsageError("--endpoint and --broker are mutually exclusive");
  }
  if (context === undefined) {
    return endpoint === undefined ? values : { ...values, broker: [endpoint] };
  }
  const settings = loadSettings(String(context));
  const getSetting = (name: string) => readEnv(`DANUBE_${name.toUpperCase()}`) ?? settings[name];
  const url = String(endpoint ?? settings["endpoint"]);
  const isSecure =
    /^(true|1)$/.test(getSetting("tls") ?? "") || url.startsWith("https:") || getSetting("tls_ca") !== undefined;
  const tls = {
    "tls-ca": getSetting("tls_ca"),
    "tls-cert": getSetting("tls_cert"),
    "tls-key": getSetting("tls_key"),
    "tls-server-name": getSetting("tls_domain"),
  };
  return {
    broker: [isSecure ? url.replace(/^(https?:\/\/)?/, "https://") : url],
    token: getSetting("token"),
    ...(isSecure && tls),
    ...values,
  };
}

/** Warns if the CLI falls back to the default broker while the official CLI is configured to use a different broker. */
export function warnOfUnusedContext({ broker, admin }: Record<string, unknown>): void {
  try {
    const explicitUrl = broker ?? admin ?? readEnv("DANUBE_URL") ?? readEnv("DANUBE_ADMIN_URL");
    if (
      !explicitUrl &&
      !/^http:\/\/(127\.0\.0\.1|localhost):6650\/?$/.test(loadSettings("current")["endpoint"] ?? "")
    ) {
      const source = readEnv("DANUBE_ENDPOINT") ? "DANUBE_ENDPOINT" : "the current context of the official Danube CLI";
      printError(`danube: ${source} does not point to the default local broker; pass --context current to use it`);
    }
  } catch {
    // No usable current context.
  }
}
