import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import type { Command, CommandGroup, WithSummary } from "../../../src/cli/command.ts";
import { rootCommand } from "../../../src/cli/commands.ts";
import { extractName, UsageError } from "../../../src/cli/usage.ts";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";
import { check } from "../../support/property.ts";

const secret = "s3cr3tTulip";

async function commandsIn(listed: WithSummary | CommandGroup): Promise<Command[]> {
  const loaded = "load" in listed ? await listed.load() : listed;
  return "commands" in loaded ? (await Promise.all(Object.values(loaded.commands).map(commandsIn))).flat() : [loaded];
}

test("no usage error repeats the value of an option", { timeout: 120_000 }, async () => {
  const { broker } = await createFixture();
  using _log = vi.spyOn(console, "log").mockImplementation(() => {});
  using _error = vi.spyOn(console, "error").mockImplementation(() => {});
  // Each run of consume would add a signal listener to this process.
  using _on = vi.spyOn(process, "on").mockReturnThis();
  const positionals: Record<string, string> = {
    TOPIC: "/default/t",
    "[FILE|-]": "missing.txt",
    "[FILE|-]...": "missing.txt",
  };
  const messages: string[] = [];
  for (const { options = {}, arguments: names = [], run } of await commandsIn(rootCommand)) {
    // The other commands run until they are stopped if a value happens to be valid.
    if (!("timeout-ms" in options) || "rate" in options) {
      continue;
    }
    const args = [
      ...names.map((name) => positionals[name] ?? "1"),
      "--broker",
      broker.adminUrl,
      "--timeout-ms=1",
      ...("for" in options ? ["--for=1ms"] : []),
    ];
    for (const [name, { value }] of Object.entries(options).filter(([, { value }]) => value !== "TOPIC")) {
      const text = value === "URL" ? `http://user:${secret}@127.0.0.1:99999` : `\\${secret}`;
      await run([...args, `--${name}=${text}`]).catch(
        (error) => error instanceof UsageError && messages.push(error.message),
      );
    }
  }
  expect(messages.length).toBeGreaterThan(100);
  expect(messages.filter((message) => message.includes(secret))).toEqual([]);
});

test("the name of an unknown option does not depend on its value", () =>
  check(
    fc.property(
      fc.constantFrom("--token=", "--token", "--api-key:", "--password=", "--pass ", "-p", "DANUBE_TOKEN="),
      fc.string(),
      (option, value) => {
        expect(extractName(option + value).replace("…", "")).toBe(option.replace(/[=: ]$/, ""));
      },
    ),
    200,
  ));

test.each([
  "--token=% topics list",
  "topics --token=% list",
  "help --api-key=%",
  "topics list --token%",
  "topics describe /default/t --token= %",
  "topics create --token Bearer %",
  "produce /default/t --key-from match:(%",
  "broker --port=%",
  "broker --port=0 --faults=%",
  "broker --port=0 --mode=%",
  "produce /default/t --api-key %",
  "bench --rate=%",
])("danube-js %s does not print the secret", { timeout: 30_000 }, async (line) => {
  const { broker } = await createFixture();
  const { code, stdout, stderr } = await run(line.replace("%", secret).split(" "), "", { DANUBE_URL: broker.adminUrl });
  expect([code, stdout + stderr]).toEqual([2, expect.not.stringContaining(secret)]);
});
