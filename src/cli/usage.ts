import { type ParseArgsConfig, parseArgs } from "node:util";
import { toCliMessage } from "./error-messages.ts";
import type { Option } from "./options.ts";
import { findSimilar } from "./suggestions.ts";

/**
 * Invalid command line usage. Results in exit code 2. The message states the option and the expected form, but not the
 * value, which may be a misplaced secret. Only the name of a file, broker, topic or subject may be repeated.
 */
export class UsageError extends Error {
  override readonly name: string = "UsageError";
}

/** Wraps `parseArgs` of node:util to validate `choices` and throw {@link UsageError}. */
export function parse<T extends ParseArgsConfig>(config: T): ReturnType<typeof parseArgs<T>> {
  const options = (config.options ?? {}) as Record<string, Partial<Option>>;
  let parsed: ReturnType<typeof parseArgs<T>>;
  try {
    parsed = parseArgs(config);
  } catch (error) {
    throw new UsageError(describeParseError(error as Error, options));
  }
  for (const [name, optionValue] of Object.entries(parsed.values)) {
    const choices = options[name]?.choices;
    for (const value of choices ? [optionValue].flat() : []) {
      parseChoice(name, value as string, choices ?? []);
    }
  }
  return parsed;
}

function describeParseError({ message }: Error, options: Record<string, Partial<Option>>): string {
  const [, arg = "", name = ""] = /'(?:-\w, )?(--?([\w-]+))/.exec(message) ?? [];
  if (/unknown option/i.test(message)) {
    const suggestion = name.length > 1 ? findSimilar(name, Object.keys(options)) : undefined;
    return `unknown option ${extractName(arg)}${suggestion ? `; did you mean --${suggestion}?` : ""}`;
  }
  if (/ambiguous/i.test(message)) {
    return `${arg} requires a value; for a value that starts with "-", use --option=-value`;
  }
  return /missing/i.test(message) ? `${arg} requires a value` : (message.split("\n")[0] as string);
}

/** Returns the name of an unknown option or command, without a value that may be attached to it. */
export function extractName(arg: string): string {
  const [name = ""] = /^(?:--token|-[a-zA-Z]|(?:--)?[a-zA-Z_-]{0,24}(?![\w.+/-]))/.exec(arg) ?? [];
  return name === arg || arg[name.length] === "=" ? name : `${name}…`;
}

/** Hides a credential that became an argument of its own, as in `--token= SECRET` or `--token Bearer SECRET`. */
export function withoutStrayCredentials(message: string, args: readonly string[]): string {
  const strays = args.join("\0").matchAll(/--token[=\0](?:=|bearer)?\0([^\0-][^\0]*)/gi);
  // Library errors may truncate a value, so match on its beginning.
  return [...strays].some(([, stray = ""]) => message.includes(stray.slice(0, 16)))
    ? "unexpected argument after --token; pass the credential as one word"
    : message;
}

/** Creates the error for a file option. A value that does not look like a file name may be the file's content. */
export function unreadableFileError(option: string, file: string, error: unknown, kind: string): UsageError {
  const { code, message } = error as NodeJS.ErrnoException;
  const isFileName = code === undefined || /^.{1,255}\.\w{1,5}$|^\.{0,2}(\/[a-z_-]+)+$/.test(file);
  const problem = isFileName ? message : `cannot read the file (${code}); pass the path of a ${kind}, not its content`;
  return new UsageError(`${option}: ${problem}`);
}

/** Parses an integer. `option` is an option name, or an argument name in uppercase. */
export function parseInteger(
  option: string,
  text: string | undefined,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): number | undefined {
  if (text === undefined) {
    return undefined;
  }
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value) || value < min || value > max) {
    const range = max < Number.MAX_SAFE_INTEGER ? `from ${min} to ${max}` : `of at least ${min}`;
    throw new UsageError(`${displayName(option)} must be an integer ${range}`);
  }
  return value;
}

const units: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** Parses a duration such as `500ms`, `5s` or `1.5m` into milliseconds. The default unit is seconds. */
export function parseDuration(option: string, text: string | undefined): number | undefined {
  if (text === undefined) {
    return undefined;
  }
  const [, number, unit = "s"] = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(text) ?? [];
  const value = Math.round(Number(number) * (units[unit] ?? 1));
  if (!(value > 0 && Number.isSafeInteger(value))) {
    throw new UsageError(`${displayName(option)} must be a duration such as 500ms, 5s or 1m`);
  }
  return value;
}

/** Checks that a value is one of `choices`. `option` is an option name, or an argument name in uppercase. */
export function parseChoice<T extends string>(
  option: string,
  text: string | undefined,
  choices: readonly T[],
): T | undefined {
  if (text !== undefined && !(choices as readonly string[]).includes(text)) {
    throw new UsageError(`${displayName(option)} must be one of ${choices.join(", ")}`);
  }
  return text as T | undefined;
}

export function displayName(option: string): string {
  return /^[A-Z]/.test(option) ? option : `--${option}`;
}

/** Runs `callback`, converting the library's `TypeError`s for invalid arguments into usage errors without the value. */
export async function withUsageErrors<T>(callback: () => T | Promise<T>): Promise<T> {
  try {
    return await callback();
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(toCliMessage(error).replace(/[;,] received ".*"$/s, "")) : error;
  }
}
