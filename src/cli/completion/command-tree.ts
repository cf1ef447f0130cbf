import type { CommandGroup, Listed } from "../command.ts";
import type { Option, Options } from "../options.ts";

/** The completions for one command or command group. */
export interface Place {
  /** The words after `danube`. Empty for the root. */
  path: readonly string[];
  summary: string;
  /** The subcommands. */
  commands: readonly Place[];
  options: Options;
  /** Whether the command accepts file arguments. */
  takesFiles: boolean;
  /** Whether the command accepts topic or subscription names, which `danube __complete` fetches from the brokers. */
  takesNames?: boolean;
}

/** Flattens the command tree, starting with `danube` itself. */
export async function placesOf(danube: CommandGroup): Promise<Place[]> {
  return allOf(await groupAt([], "", danube));
}

async function groupAt(path: string[], summary: string, { commands }: CommandGroup): Promise<Place> {
  const inner = Object.entries(commands).map(([name, listed]) => placeAt([...path, name], listed));
  return { path, summary, commands: await Promise.all(inner), options: {}, takesFiles: false };
}

async function placeAt(path: string[], listed: Listed): Promise<Place> {
  const { summary } = listed;
  const loaded = "load" in listed ? await listed.load() : listed;
  if ("commands" in loaded) {
    return groupAt(path, summary, loaded);
  }
  const { options = {}, arguments: names = [] } = loaded;
  return {
    path,
    summary,
    commands: [],
    options,
    takesNames: names.includes("TOPIC"),
    takesFiles: names.some((name) => name.includes("FILE")),
  };
}

function allOf(place: Place): Place[] {
  return [place, ...place.commands.flatMap(allOf)];
}

/** The literal values that an option accepts. */
export function valuesOf({ choices, forms = {} }: Option): readonly string[] {
  // Placeholders such as SUBJECT are left for the user to type.
  return choices ?? Object.keys(forms).flatMap((form) => form.match(/^[\w-]+(?::(?=[A-Z]))?/) ?? []);
}

export function takesFile({ value }: Option): boolean {
  return value === "FILE";
}
