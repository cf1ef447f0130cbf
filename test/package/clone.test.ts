// The commands of the README and CONTRIBUTING.md, after `npm install`. The versions suite tries a bare clone.
import { readFileSync } from "node:fs";
import { test } from "vitest";
import { expectOutput, runOrThrow } from "../../scripts/run.ts";

const verified = "every line arrived, once and in order";
// Deno downloads the package's dependencies, possibly through a company's TLS proxy.
const env = { DENO_TLS_CA_STORE: "system,mozilla" };

test.each([
  ["npm run quickstart", verified],
  ["deno task quickstart", verified],
  ["bun src/cli/main.ts quickstart", verified],
  ["deno task broker --help", "--port"],
  ["deno task check -t JSDoc", "1 passed, 0 failed"],
])("%s", (command, text) => expectOutput(text, "sh", ["-c", command], { env }));

test("deno fmt changes nothing", () => runOrThrow("deno", ["fmt", "--check"]));

// A file with several tests, of a suite that `npm test` omits.
const file = "test/runtimes/programs.test.ts";
const title = "an idle client";
const line =
  readFileSync(file, "utf8")
    .split("\n")
    .findIndex((text) => text.includes(title)) + 1;

test.each([
  ["npx vitest run FILE:LINE", "Tests  1 passed"],
  ["npm test -- FILE:LINE", "\n1 passed, 0 failed"],
  ["deno task test FILE -t TITLE", "\n1 passed, 0 failed"],
])("%s runs one test", (template, text) => {
  const command = template.replace("FILE", file).replace("LINE", String(line)).replace("TITLE", `"${title}"`);
  return expectOutput(text, "sh", ["-c", command]);
});
