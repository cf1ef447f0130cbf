import { parseArgs } from "node:util";
import type { Command, CommandGroup } from "../command.ts";
import { withContext } from "../contexts.ts";
import { inOwnWords } from "../official-cli.ts";

/**
 * Returns the topic or subscription names that can complete the last word of a command line. Returns an empty array if
 * the brokers do not respond within a second.
 */
export async function namesAfter(danube: CommandGroup, line: string): Promise<string[]> {
  const args = inOwnWords(line.trimStart().split(/\s+/).slice(1, -1));
  let place: Command | CommandGroup | undefined = danube;
  while (place && "commands" in place) {
    const next: CommandGroup["commands"][string] | undefined = place.commands[args.shift() ?? ""];
    place = next && "load" in next ? await next.load() : next;
  }
  const { values, positionals } = parseArgs({ args, options: place?.options ?? {}, strict: false });
  const wanted = /^(-s|--subscription)$/.test(args.at(-1) ?? "")
    ? "SUBSCRIPTION"
    : place?.arguments?.[positionals.length];
  if (wanted !== "TOPIC" && wanted !== "SUBSCRIPTION") {
    return [];
  }
  const { withAdmin } = await import("../admin/connection.ts");
  try {
    const names = await withAdmin(
      { ...withContext(values), "timeout-ms": "1000" },
      async ({ namespaces, topics, subscriptions }) => {
        if (wanted === "SUBSCRIPTION") {
          return subscriptions.list(positionals[0] ?? "");
        }
        const all = await Promise.all((await namespaces.list()).map((namespace) => topics.list({ namespace })));
        return all.flat().map(({ topic }) => topic.replace(/-part-\d+$/, ""));
      },
    );
    // Omit unsafe names: any client can choose a subscription name, and bash would execute a `$(...)` in it.
    return [...new Set(names)].filter((name) => /^[\w./-]+$/.test(name));
  } catch {
    return [];
  }
}
