import { type ParseArgsConfig, parseArgs } from "node:util";
import type { Option } from "./options.ts";
import { similar } from "./similar.ts";
import { inFlags } from "./wording.ts";

/** The command was called wrongly: exit code 2. */
export class UsageError extends Error {
  override readonly name: string = "UsageError";
}

/** `parseArgs` of node:util, with its complaints as {@link UsageError}, and with the check of `choices`. */
export function parse<T extends ParseArgsConfig>(config: T): ReturnType<typeof parseArgs<T>> {
  const options = (config.options ?? {}) as Record<string, Partial<Option>>;
  let parsed: ReturnType<typeof parseArgs<T>>;
  try {
    parsed = parseArgs(config);
  } catch (error) {
    throw new UsageError(complaint(error as Error, options));
  }
  for (const [name, given] of Object.entries(parsed.values)) {
    const choices = options[name]?.choices;
    for (const value of choices ? [given].flat() : []) {
      oneOf(name, value as string, choices ?? []);
    }
  }
  return parsed;
}

function complaint({ message }: Error, options: Record<string, Partial<Option>>): string {
  const [, word = "", name = ""] = /'(?:-\w, )?(--?([\w-]+))/.exec(message) ?? [];
  if (/unknown option/i.test(message)) {
    const meant = name.length > 1 ? similar(name, Object.keys(options)) : undefined;
    return `there is no option ${word}${meant ? `; is --${meant} meant?` : ""}`;
  }
  if (/ambiguous/i.test(message)) {
    return `${word} needs a value; one that begins with "-" is given by =, as in --option=-value`;
  }
  return /missing/i.test(message) ? `${word} needs a value` : (message.split("\n")[0] as string);
}

/** A whole number given as an option, or as an ARGUMENT. */
export function wholeNumber(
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
    throw new UsageError(`${named(option)} must be a whole number ${range}, not ${JSON.stringify(text)}`);
  }
  return value;
}

const units: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** A time given as an option, as `500ms`, `5s` or `1.5m`, in milliseconds. A number alone is one of seconds. */
export function duration(option: string, text: string | undefined): number | undefined {
  if (text === undefined) {
    return undefined;
  }
  const [, number, unit = "s"] = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(text) ?? [];
  const value = Math.round(Number(number) * (units[unit] ?? 1));
  if (!(value > 0 && Number.isSafeInteger(value))) {
    throw new UsageError(`${named(option)} must be a time, as 500ms, 5s or 1m, not ${JSON.stringify(text)}`);
  }
  return value;
}

/** A choice given as an option, or as an ARGUMENT. */
export function oneOf<T extends string>(
  option: string,
  text: string | undefined,
  choices: readonly T[],
): T | undefined {
  if (text !== undefined && !(choices as readonly string[]).includes(text)) {
    throw new UsageError(`${named(option)} must be one of ${choices.join(", ")}, not ${JSON.stringify(text)}`);
  }
  return text as T | undefined;
}

function named(option: string): string {
  return /^[A-Z]/.test(option) ? option : `--${option}`;
}

/** Does `work`; what the library says about wrong arguments is about the command line. */
export async function checked<T>(work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(inFlags(error)) : error;
  }
}
