import { parseTopicOrPartition } from "../cluster/names/topic-name.ts";
import { applyContext, contextOptions, warnOfUnusedContext } from "./contexts.ts";
import { formatDefinitionList, formatOptionHelp, wrap } from "./help.ts";
import { cliName } from "./invocation.ts";
import type { Options, Values } from "./options.ts";
import { parse, UsageError, withUsageErrors } from "./usage.ts";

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

/** The command definition passed to {@link defineCommand}. */
export interface CommandDefinition<O extends Options> {
  /** The full command name, such as `schema register`. */
  name: string;
  /** The names of the positional arguments, such as `TOPIC`. Optional arguments are in brackets, as in `[FILE|-]`. */
  arguments?: readonly string[];
  /** Help text. Indented lines are examples and are printed verbatim; other lines are wrapped. */
  description: string;
  options: O;
  /** Receives each argument whose name ends in `TOPIC` in its canonical form. */
  run(values: Values<O>, args: string[]): Promise<number>;
}

/** Creates a command whose help and argument validation are derived from one option table. */
export function defineCommand<const O extends Options>(definition: CommandDefinition<O>): Command {
  const { name, description, arguments: argumentNames = [] } = definition;
  const needsConnection = "broker" in definition.options;
  const options: Options = { ...definition.options, ...(needsConnection && contextOptions) };
  const usage = [cliName, name, ...argumentNames].join(" ");
  return {
    help: [usage, wrap(description), formatOptionHelp(options).replace(/^\n/, "")].filter(Boolean).join("\n\n"),
    options,
    arguments: argumentNames,
    async run(args) {
      const { values, positionals } = parse({ args, allowPositionals: true, options });
      const missing = argumentNames.filter((argument) => !argument.startsWith("["))[positionals.length];
      if (missing !== undefined) {
        throw new UsageError(`missing argument ${missing}; usage: ${usage}`);
      }
      if (positionals.length > argumentNames.length && !argumentNames.at(-1)?.endsWith("...")) {
        throw new UsageError(
          `unexpected argument: expected at most ${argumentNames.length}, received ${positionals.length}; usage: ${usage}`,
        );
      }
      const canonical = await withUsageErrors(() =>
        positionals.map((value, i) => (argumentNames[i]?.endsWith("TOPIC") ? parseTopicOrPartition(value) : value)),
      );
      const resolved = applyContext(values);
      if (needsConnection) {
        warnOfUnusedContext(resolved);
      }
      return definition.run(resolved as Values<O>, canonical);
    },
  };
}

/** A command that has subcommands. */
export interface CommandGroup<C = Command | LazyCommand> {
  help: string;
  commands: Readonly<Record<string, WithSummary<C>>>;
}

/** Creates a command group and its help text. */
export function defineGroup(
  name: string,
  description: string,
  commands: Readonly<Record<string, WithSummary<Command>>>,
): CommandGroup<Command> {
  const help = `${cliName} ${name} COMMAND [OPTIONS]

${wrap(description)}

${formatCommandList(commands)}

Run \`${cliName} ${name} COMMAND --help\` for details on a command.`;
  return { help, commands };
}

/** A command that is loaded on first use. */
interface LazyCommand {
  load(): Promise<Command | CommandGroup>;
}

/** A command with the one-line `summary` shown in command lists. */
export type WithSummary<C = Command | LazyCommand> = C & { summary: string };

/** Formats commands and their summaries as two columns. */
export function formatCommandList(commands: CommandGroup["commands"]): string {
  const column = Math.max(...Object.keys(commands).map((name) => name.length)) + 5;
  return formatDefinitionList(
    Object.entries(commands).map(([name, { summary }]) => [`  ${name}`, summary]),
    column,
  );
}
