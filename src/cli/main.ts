#!/usr/bin/env node
/**
 * The `danube` CLI. Run this module instead of importing it.
 *
 * @module
 */

import process from "node:process";
import type { Command, CommandGroup } from "./command.ts";
import { danube } from "./commands.ts";
import { describeError } from "./describe-error.ts";
import { self } from "./invocation.ts";
import { inOwnWords, ofOtherProgram } from "./official-cli.ts";
import { print, printError } from "./output.ts";
import { watchOutput } from "./stdout.ts";
import { similar } from "./suggestions.ts";
import { nameIn, UsageError, withoutStrayCredentials } from "./usage.ts";
import { version } from "./version.ts";

// Polyfill the symbols that `using` declarations need. Early releases of Node 20 lack them.
for (const name of ["dispose", "asyncDispose"]) {
  if (!(name in Symbol)) {
    Object.defineProperty(Symbol, name, { value: Symbol.for(`nodejs.${name}`) });
  }
}

/** Maps command names from other tools to the command that this CLI suggests instead. */
const otherNames: Readonly<Record<string, string>> = {
  publish: "produce",
  send: "produce",
  subscribe: "consume",
  read: "consume",
  tail: "consume",
};

const isHelp = (word: string | undefined) => word === "--help" || word === "-h";

/** Runs the subcommand of `group` that `words` selects, and resolves with its exit code. `before` is the group path. */
async function main(group: CommandGroup, words: string[], before: string[] = []): Promise<number> {
  const [name, ...rest] = words;
  if (name === "help" && rest.length > 0) {
    return main(group, [...rest.filter((word) => !isHelp(word)), "--help"], before);
  }
  if (name === undefined || isHelp(name) || name === "help") {
    print(group.help);
    return name === undefined ? 2 : 0;
  }
  const path = [...before, name];
  const named = Object.hasOwn(group.commands, name) ? group.commands[name] : undefined;
  if (!named) {
    const meant = similar(name, Object.keys(group.commands)) ?? (before.length === 0 ? otherNames[name] : undefined);
    const what = name.startsWith("-") ? "option" : "command";
    const otherHint = what === "option" ? "; options must follow the command" : "";
    const hint = meant ? `; did you mean ${[...before, meant].join(" ")}?` : otherHint;
    return misused(`unknown ${what} ${[...before, nameIn(name)].join(" ")}${hint}`, before);
  }
  const command = "load" in named ? await named.load() : named;
  return "commands" in command ? main(command, rest, path) : run(command, rest, path);
}

async function run(command: Command, args: string[], path: string[]): Promise<number> {
  const end = args.indexOf("--");
  if (args.slice(0, end < 0 ? args.length : end).some(isHelp)) {
    print(command.help);
    return 0;
  }
  try {
    return await command.run(args);
  } catch (error) {
    if (error instanceof UsageError) {
      return misused(withoutStrayCredentials(error.message, args), path);
    }
    printError(`danube: ${describeError(error)}`);
    return 1;
  }
}

/** Prints a usage error and returns exit code 2. The full help is omitted, as it would scroll the error out of view. */
function misused(message: string, path: string[]): number {
  printError(`danube: ${message}\nRun \`${[self, ...path, "--help"].join(" ")}\` for usage`);
  return 2;
}

watchOutput();
const words = inOwnWords(process.argv.slice(2));
const foreign = ofOtherProgram(words);
if (words[0] === "--version" || words[0] === "-v") {
  print(version);
} else if (foreign) {
  process.exitCode = misused(foreign, []);
} else if (words[0] === "__complete") {
  const { namesAfter } = await import("./completion/names.ts");
  print((await namesAfter(danube, words[1] ?? "")).join("\n"));
} else {
  process.exitCode = await import("../lib/node-version.ts").then(
    () => main(danube, words),
    (error: unknown) => {
      printError(`danube: ${describeError(error)}`);
      return 1;
    },
  );
}
// Do not let standard input, which may be an idle terminal, keep the process alive.
process.stdin.unref?.();
