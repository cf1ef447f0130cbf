// The other tests run the examples on a later Node than examples/README.md requires. Node only strips their types, so
// newer syntax, such as `await using`, is a SyntaxError there. This test does not cover newer APIs.

import { readFileSync } from "node:fs";
import { transform } from "esbuild";
import { expect, test } from "vitest";
import { filesMatching } from "../../../scripts/checks/support.ts";
import { codeWith } from "../../support/doc-blocks.ts";

const [, version] = /requires Node ([\d.]+) or later/.exec(readFileSync("examples/README.md", "utf8")) ?? [];
/** These run on another runtime, or are compiled first. */
const notRunByNode = /^examples\/(bun|deno|nestjs|nextjs)\//;

/** Whether esbuild has to rewrite the source for that version of Node. */
async function needsCompiler(source: string): Promise<boolean> {
  const compile = async (target: string) => (await transform(source, { loader: "ts", target })).code;
  return (await compile(`node${version}`)) !== (await compile("esnext"));
}

test(`the syntax check detects that Node ${version} lacks await using`, async () => {
  expect(await needsCompiler("await using danube = connect();")).toBe(true);
});

for (const file of filesMatching("examples/*/*.ts").filter((file) => !notRunByNode.test(file))) {
  test(`${file} uses only the syntax of Node ${version}`, async () => {
    expect(await needsCompiler(readFileSync(file, "utf8"))).toBe(false);
  });
}

test(`the first test in docs/testing.md uses only the syntax of Node ${version}`, async () => {
  expect(await needsCompiler(codeWith("docs/testing.md", "node:test"))).toBe(false);
});
