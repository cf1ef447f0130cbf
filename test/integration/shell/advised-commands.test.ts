import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sanitizeText } from "../../../src/lib/safe-text.ts";
import { shellCommand } from "../../../src/lib/shell-command.ts";

test("quotes only what needs it", () => {
  expect(shellCommand("danube-js a", ["/shop/orders-1", "NAME"], "--type TYPE")).toBe(
    "danube-js a /shop/orders-1 NAME --type TYPE",
  );
  expect(shellCommand("danube-js a", ["billing #2", "-x"], "--admin URL")).toBe(
    "danube-js a --admin URL -- 'billing #2' -x",
  );
  expect(shellCommand("danube-js a", ["billing\0eu"])).toBe("danube-js a NAME");
});

test("a pasted command passes any name unchanged", async () => {
  const character = fc.constantFrom(..."ab -=#$()`'\"\\*?~!;&|<>{},\r\n\t\x1b\x9b\u202eé😀");
  const names = await fc.sample(fc.string({ unit: character }), { seed: 1, numRuns: 500 });
  const commands = names.map((name) => sanitizeText(shellCommand("danube-js", [name], "--type shared")));
  const script = `danube-js() { printf '%s\\0' "$@"; printf '\\1'; }\n${commands.join("\n")}`;
  const calls = execFileSync("bash", { input: script, encoding: "utf8" }).split("\x01").slice(0, -1);
  const options = { type: { type: "string" } } as const;
  const parsed = calls.map((call) =>
    parseArgs({ args: call.split("\0").slice(0, -1), options, allowPositionals: true }),
  );
  expect(parsed).toEqual(names.map((name) => ({ values: { type: "shared" }, positionals: [name] })));
});

test("every command with a variable argument is built by shellCommand", () => {
  const interpolated = /(danube-js|\$\{cliName\}) (topics|subscriptions|schema|namespaces) [a-z-]+ \$\{/;
  expect(globSync("src/**/*.ts").filter((file) => interpolated.test(readFileSync(file, "utf8")))).toEqual([]);
});
