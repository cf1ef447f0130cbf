import { parseArgs } from "node:util";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import type { Command, CommandGroup } from "../command.ts";
import { applyContext } from "../contexts.ts";
import { namedPositions } from "../position.ts";

/**
 * Returns the names of the topics, subscriptions or positions that can complete the last word of a command line. Returns
 * an empty array if the brokers do not respond within a second.
 */
export async function completeNames(root: CommandGroup, line: string): Promise<string[]> {
  const args = line.trimStart().split(/\s+/).slice(1, -1);
  let command: Command | CommandGroup | undefined = root;
  while (command && "commands" in command) {
    const next: CommandGroup["commands"][string] | undefined = command.commands[args.shift() ?? ""];
    command = next && "load" in next ? await next.load() : next;
  }
  const { values, positionals } = parseArgs({ args, options: command?.options ?? {}, strict: false });
  const argumentName = /^(-s|--subscription)$/.test(args.at(-1) ?? "")
    ? "SUBSCRIPTION"
    : command?.arguments?.[positionals.length];
  if (argumentName === "POSITION") {
    return [...namedPositions];
  }
  if (!argumentName?.endsWith("TOPIC") && argumentName !== "SUBSCRIPTION") {
    return [];
  }
  const { withAdmin } = await import("../admin/connection.ts");
  try {
    const names = await withAdmin(
      { ...applyContext(values), "timeout-ms": "1000" },
      async ({ namespaces, topics, subscriptions }) => {
        if (argumentName === "SUBSCRIPTION") {
          return subscriptions.list(positionals[0] ?? "");
        }
        const topicLists = await Promise.all((await namespaces.list()).map((namespace) => topics.list({ namespace })));
        return topicLists.flat().map(({ topic }) => withoutPartition(topic));
      },
    );
    // Omit unsafe names: any client can choose a subscription name, and bash would execute a `$(...)` in it.
    return [...new Set(names)].filter((name) => /^[\w./-]+$/.test(name));
  } catch {
    return [];
  }
}
