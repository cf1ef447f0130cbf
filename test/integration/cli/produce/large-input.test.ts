import { expect, test, vi } from "vitest";
import { environment, newTopic } from "../../../support/cli-broker.ts";
import { run } from "../../../support/command.ts";
import { folderWith } from "../../../support/folder.ts";

// Each of these inputs is cheap to reject only if the reader keeps no object per line, cell or element.

vi.setConfig({ testTimeout: 60_000 });
const fill = (text: string, bytes: number = 4_000_000): string => text.repeat(bytes / text.length);

test.each<[string, () => string, string, string]>([
  ["an unclosed CSV quote", () => `a,b\n1,"x\n${"1,2\n".repeat(3e6)}`, "--header", "line 2: unterminated quoted field"],
  ["a literal TSV quote", () => `a\tb\n1\t"x${fill("\ny")}`, "--header --key-from csv:3", "line 2: unterminated"],
  ["a header of separators", () => `${fill(",")}x\n1,2`, "--header --objects", "too many columns"],
  ["a header without the key", () => `${"a,".repeat(999)}a`, "--header --key-from csv:k", '"a" and 970 more; use'],
  ["a record of separators", () => `a,b\n${fill(",")}x`, "--header --objects", "line 2: too many columns"],
  ["a quoted record of separators", () => `a,b\n"x"${fill(",")}`, "--header --objects", "line 2: too many columns"],
  ["a line with too few words", () => fill("a ", 1_999_000), "--key-from field:999999", "found 999500"],
  ["a long JSON array without the key", () => `[${fill("1,")}1]`, "--key-from json:a", "a not found"],
  ["a line after a key in a long JSON array", () => `[${fill("1,")}1]\n[]`, "--key-from json:0", "line 2: cannot"],
  [
    "a dump with a string as attributes",
    () => `{"payload":"","attributes":"${fill("x")}"}`,
    "--json",
    "must be an object",
  ],
  ["a dump of opening brackets", () => fill("[", 30_000_000), "--json", "nesting exceeds the limit"],
  ["a dump with an unclosed string", () => `{"payload":"${fill("x", 70_000_000)}`, "--json", "MESSAGE_TOO_LARGE"],
])("rejects %s with a heap of 128 MB", async (_, content, options, reason) => {
  const { code, stderr } = await run(
    ["produce", await newTopic(), "input", ...options.split(" ")],
    "",
    { ...environment(), NODE_OPTIONS: "--max-old-space-size=128" },
    folderWith({ input: content() }),
  );
  expect([code, stderr]).toEqual([1, expect.stringContaining(reason)]);
});
