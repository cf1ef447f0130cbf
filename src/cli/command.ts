import { contextOptions, hintAtContext, withContext } from "./contexts.ts";
import { glossary, optionHelp, wrap } from "./help.ts";
import { self } from "./invocation.ts";
import type { Options, Values } from "./options.ts";
import { parse, UsageError } from "./usage.ts";

/** A CLI command. */
export interface Command {
  help: string;
  /** The command's options, which are used for shell completion. */
  options?: Options;
  /** The names of the positional arguments. Shells complete file names if a name contains `FILE`. */
  arguments?: readonly string[];
  /** Runs the command. `args` are the arguments that follow the command name. Resolves with the exit code. */
  run(args: string[]): Promise<number>;
}

/** The command definition passed to {@link command}. */
export interface Definition<O extends Options> {
  /** The full command name, such as `schema register`. */
  name: string;
  /** The names of the positional arguments, such as `TOPIC`. Optional arguments are in brackets, as in `[FILE|-]`. */
  arguments?: readonly string[];
  /** Help text. Indented lines are examples and are printed verbatim; other lines are wrapped. */
  about: string;
  options: O;
  run(values: Values<O>, args: string[]): Promise<number>;
}

/** Creates a command whose help and argument validation are derived from one option table. */
export function command<const O extends Options>(definition: Definition<O>): Command {
  const { name, about, arguments: wanted = [] } = definition;
  const connects = "broker" in definition.options;
  const options: Options = { ...definition.options, ...(connects && contextOptions) };
  const usage = [self, name, ...wanted].join(" ");
  return {
    help: [usage, wrap(about), optionHelp(options).replace(/^\n/, "")].filter(Boolean).join("\n\n"),
    options,
    arguments: wanted,
    async run(args) {
      const { values, positionals } = parse({ args, allowPositionals: true, options });
      const missing = wanted.filter((one) => !one.startsWith("["))[positionals.length];
      if (missing !== undefined) {
        throw new UsageError(`missing argument ${missing}; usage: ${usage}`);
      }
      if (positionals.length > wanted.length && !wanted.at(-1)?.endsWith("...")) {
        throw new UsageError(
          `unexpected argument: expected at most ${wanted.length}, received ${positionals.length}; usage: ${usage}`,
        );
      }
      const given = withContext(values);
      if (connects) {
        hintAtContext(given);
      }
      return definition.run(given as Values<O>, positionals);
    },
  };
}

/** A command that has subcommands. */
export interface CommandGroup<C = Command | LazyCommand> {
  help: string;
  commands: Readonly<Record<string, Listed<C>>>;
}

/** Creates a command group and its help text. */
export function group(
  name: string,
  about: string,
  commands: Readonly<Record<string, Listed<Command>>>,
): CommandGroup<Command> {
  const help = `${self} ${name} COMMAND [OPTIONS]

${wrap(about)}

${listOf(commands)}

Run \`${self} ${name} COMMAND --help\` for details on a command.`;
  return { help, commands };
}

/** A command that is loaded on first use. */
interface LazyCommand {
  load(): Promise<Command | CommandGroup>;
}

/** A command with the one-line `summary` shown in command lists. */
export type Listed<C = Command | LazyCommand> = C & { summary: string };

/** Formats commands and their summaries as two columns. */
export function listOf(commands: CommandGroup["commands"]): string {
  const column = Math.max(...Object.keys(commands).map((name) => name.length)) + 5;
  return glossary(
    Object.entries(commands).map(([name, { summary }]) => [`  ${name}`, summary]),
    column,
  );
}
