import type { CommandGroup, WithSummary } from "../command.ts";
import type { Option, Options } from "../options.ts";

/** The completions for one command or command group. */
export interface CommandNode {
  /** The words after `danube`. Empty for the root. */
  path: readonly string[];
  summary: string;
  /** The subcommands. */
  commands: readonly CommandNode[];
  options: Options;
  /** Whether the command accepts file arguments. */
  takesFiles: boolean;
  /** Whether the command accepts topic or subscription names, which `danube __complete` fetches from the brokers. */
  takesNames?: boolean;
}

/** Flattens the command tree, starting with `root` itself. */
export async function loadCommandNodes(root: CommandGroup): Promise<CommandNode[]> {
  return flatten(await loadGroupNode([], "", root));
}

async function loadGroupNode(path: string[], summary: string, { commands }: CommandGroup): Promise<CommandNode> {
  const children = Object.entries(commands).map(([name, entry]) => loadNode([...path, name], entry));
  return { path, summary, commands: await Promise.all(children), options: {}, takesFiles: false };
}

async function loadNode(path: string[], entry: WithSummary): Promise<CommandNode> {
  const { summary } = entry;
  const loaded = "load" in entry ? await entry.load() : entry;
  if ("commands" in loaded) {
    return loadGroupNode(path, summary, loaded);
  }
  const { options = {}, arguments: names = [] } = loaded;
  return {
    path,
    summary,
    commands: [],
    options,
    takesNames: names.some((name) => name.endsWith("TOPIC")),
    takesFiles: names.some((name) => name.includes("FILE")),
  };
}

function flatten(node: CommandNode): CommandNode[] {
  return [node, ...node.commands.flatMap(flatten)];
}

/** The literal values that an option accepts. */
export function valuesOf({ choices, forms = {} }: Option): readonly string[] {
  // Placeholders such as SUBJECT are left for the user to type.
  return choices ?? Object.keys(forms).flatMap((form) => form.match(/^[\w-]+(?::(?=[A-Z]))?/) ?? []);
}

export function takesFile({ value }: Option): boolean {
  return value === "FILE";
}
