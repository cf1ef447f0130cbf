import { expect, test } from "vitest";
import type { CommandGroup, WithSummary } from "../../../src/cli/command.ts";
import { rootCommand } from "../../../src/cli/commands.ts";

/** Returns the help of a command and of all its subcommands. */
async function helpOf(name: string, listed: WithSummary | CommandGroup): Promise<[name: string, help: string][]> {
  const loaded = "load" in listed ? await listed.load() : listed;
  const inner = "commands" in loaded ? Object.entries(loaded.commands) : [];
  const nested = await Promise.all(
    inner.map(([commandName, subcommand]) => helpOf(`${name} ${commandName}`, subcommand)),
  );
  return [[name, loaded.help], ...nested.flat()];
}

test("the help of every command starts with the command name and fits in 80 columns", async () => {
  const all = await helpOf("danube-js", rootCommand);
  expect(all.length).toBeGreaterThan(20);
  for (const [name, help] of all) {
    expect(help.startsWith(name), name).toBe(true);
    expect(help.split("\n").filter((line) => line.length > 80)).toEqual([]);
  }
});
