// Checks the README, docs/ and examples/: every TypeScript block compiles, links resolve, and the CLI accepts the
// documented options. pages.test.ts runs the examples.

import { existsSync, globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { pack } from "../../../scripts/pack.ts";
import { type RunResult, run, runOrThrow } from "../../../scripts/run.ts";
import { type Block, blocksOf, hasSection, pages, proseOf } from "../../support/doc-blocks.ts";
import { folderWith } from "../../support/folder.ts";

/** Inside the package, so that the blocks can import it by name. */
const folder = ".test-results/docs";

async function compile(blocks: readonly Block[]): Promise<void> {
  for (const { file, code } of blocks) {
    writeFileSync(join(folder, file), `${code}\nexport {};\n`);
  }
  const compilerOptions = { isolatedDeclarations: false, declaration: false };
  const config = {
    extends: "../../tsconfig.json",
    compilerOptions,
    include: ["*.ts", "../../test/package/docs/*.d.ts"],
    exclude: [],
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  const { code, output } = await run("tsc", ["-p", folder]);
  if (code !== 0) {
    throw new Error(output);
  }
}

/** Returns the links to a missing file or heading. */
function brokenLinks(pages: readonly string[]): string[] {
  return pages.flatMap((page) =>
    [...proseOf(page).matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)/g)].flatMap(([link, path = "", anchor]) => {
      const target = path === "" ? page : join(dirname(page), path);
      const exists = existsSync(target) && (anchor === undefined || hasSection(`${target}#${anchor}`));
      return exists ? [] : [`${page}: ${link}`];
    }),
  );
}

/** Checks that the `danube-js` commands in shell blocks use only existing options. */
async function commands(): Promise<void> {
  const blocks = pages().flatMap((page) => blocksOf(page, "sh").map(({ code }) => code));
  const lines = [
    ...blocks
      .join("")
      .matchAll(
        /(?:\bdanube-js|@danube-messaging\/client) (produce|consume|bench|broker|quickstart|(?:schema|topics|subscriptions|namespaces|dead-letters) \w+)\b([^#|\n]*)/g,
      ),
  ];
  const mismatches: string[] = [];
  const helps = new Map<string, RunResult>();
  for (const [line, command = "", rest = ""] of lines) {
    const help = helps.get(command) ?? (await run("node", ["dist/src/cli/main.js", ...command.split(" "), "--help"]));
    helps.set(command, help);
    const { code, output } = help;
    const options = rest.match(/(?<=\s)--?[a-z][\w-]*/g) ?? [];
    if (code !== 0 || options.some((option) => !new RegExp(`\\s${option}[\\s,]`).test(output))) {
      mismatches.push(line);
    }
  }
  if (mismatches.length > 0 || lines.length === 0) {
    throw new Error(`unknown CLI commands or options:\n${mismatches.join("\n")}`);
  }
}

rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
const blocks = pages().flatMap((page) => blocksOf(page));

test("the docs contain no broken links", () => expect(brokenLinks(pages())).toEqual([]));

test("the packed package contains no broken links", async () => {
  const cwd = folderWith({});
  await runOrThrow("tar", ["-xf", await pack(cwd)], { cwd });
  const packedPages = globSync(join(cwd, "package/**/*.md"));
  const manual = globSync(["README.md", "docs/*.md", "examples/{.,*}/README.md"]);
  expect(packedPages).toEqual(expect.arrayContaining(manual.map((page) => join(cwd, "package", page))));
  expect(brokenLinks(packedPages)).toEqual([]);
});

test("every TypeScript block in the docs compiles", async () => {
  expect(blocks).not.toEqual([]);
  await compile(blocks);
});

test("the CLI accepts every option used in the docs", commands);
