import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { rootCommand } from "../../../src/cli/commands.ts";
import { generateBashScript } from "../../../src/cli/completion/bash.ts";
import { type CommandNode, loadCommandNodes } from "../../../src/cli/completion/command-tree.ts";
import { generateFishScript } from "../../../src/cli/completion/fish.ts";
import { generateZshScript } from "../../../src/cli/completion/zsh.ts";
import { shell } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";
import { folderWith } from "../../support/folder.ts";

let places: CommandNode[];
let folder: string;
beforeAll(async () => {
  places = await loadCommandNodes(rootCommand);
  folder = await mkdtemp(join(tmpdir(), "danube-completion-"));
  await writeFile(join(folder, "my schema.avsc"), "");
  await Promise.all(
    Object.entries({ bash: generateBashScript, fish: generateFishScript, zsh: generateZshScript }).map(
      ([name, script]) => writeFile(join(folder, name), script(places)),
    ),
  );
});
afterAll(() => rm(folder, { recursive: true }));

/** Runs `code` in a shell and returns the lines that it prints. */
function printed(program: string, code: string, ...args: string[]): string[] {
  const { stdout, stderr, status } = spawnSync(program, ["-c", code, ...args], { cwd: folder, encoding: "utf8" });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  return stdout.trimEnd().split("\n");
}

const cases: [line: string, expected: string[]][] = [
  ["danube sch", ["schema"]],
  ["danube schema reg", ["register"]],
  ["danube consume --del", ["--delimiter"]],
  ["danube consume /default/t --type ex", ["exclusive"]],
  ["danube broker --mode ", ["cluster", "standalone"]],
  ["danube schema register s my", ["my schema.avsc"]],
  ["danube consume --tls-ca my", ["my schema.avsc"]],
];

test.each(cases)("bash completes %j", (line, expected) => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: bash parameter expansion
  const code = 'source ./bash; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _danube; printf "%s\\n" "${COMPREPLY[@]}"';
  expect(printed("bash", code, "bash", ...line.split(" ")).toSorted()).toEqual(expected);
});

test("bash offers no completions for a free-form value", () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: bash parameter expansion
  const code = 'source ./bash; COMP_WORDS=(danube consume --name ""); COMP_CWORD=3; _danube; echo ${#COMPREPLY[@]}';
  expect(printed("bash", code)).toEqual(["0"]);
});

describe("fish", () => {
  test.each(cases)("completes %j", (line, expected) => {
    const found = printed("fish", `source ./fish; complete -C "${line}"`).map((text) => text.split("\t")[0]);
    expect(found.map((text) => text?.replaceAll("\\", "")).toSorted()).toEqual(expected);
  });
});

describe("zsh", () => {
  test("completes commands and their options", () => {
    // Stub the zsh functions that would display completions on a terminal.
    const stubs = "compdef() {}; _describe() { print -rl -- $known }; _arguments() { state=command; print -rl -- $@ }";
    const completionsOf = (name: string) => printed("zsh", `${stubs}; source ./zsh; ${name}`);
    expect(completionsOf("_danube")).toContain("schema:manage the schema registry");
    expect(completionsOf("_danube_schema")).toContainEqual(expect.stringMatching(/^register:/));
    expect(completionsOf("_danube_broker")).toContainEqual(
      expect.stringMatching(/^--mode\[.*\]:MODE:\(standalone cluster\)$/),
    );
    expect(completionsOf("_danube_consume")).toContainEqual(expect.stringMatching(/^--tls-ca\[.*\]:FILE:_files$/));
  });
});

test("completes topic and subscription names for the official CLI's commands", async () => {
  const { broker, danube } = await createFixture();
  for (const subscription of ["billing", "$(false)"]) {
    await danube.subscribe({ topic: "/default/orders", subscription, create: { dispatch: "reliable", partitions: 2 } });
  }
  const { stdout } = await shell(
    `danube topic subscription list /default/orders --context current
    eval "$(danube completions bash)"
    tab() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMP_LINE="$*"; COMP_POINT=999; _danube; echo "\${COMPREPLY[@]}"; }
    tab danube produce --context local /d
    tab danube consume --context local /default/orders -s ""
    tab danube subscriptions explain --context local /default/orders b
    tab danube subscriptions seek --context local /default/orders billing ""`,
    {
      DANUBE_CONFIG_DIR: folderWith({
        "contexts.toml": `current = "local"\n[contexts.local]\nendpoint = "${broker.adminUrl}"\n`,
      }),
    },
  );
  expect(stdout).toBe("$(false)\nbilling\n/default/orders\nbilling\nbilling\nbeginning next\n");
});

describe("when invoked as danube-js", () => {
  let folder: string;
  let named: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "danube-called-"));
    named = join(folder, "danube-js");
    symlinkSync(resolve("dist/src/cli/main.js"), named);
  });
  afterAll(() => rmSync(folder, { recursive: true }));
  const printed = (...args: string[]) => spawnSync(process.execPath, [named, ...args], { encoding: "utf8", env: {} });

  test("uses the invoked program name in the help text", () => {
    for (const args of [["--help"], ["produce", "--help"], ["topics", "--help"], ["completion", "--help"]]) {
      const { stdout } = printed(...args);
      expect(stdout).toMatch(/^danube-js /);
      expect(stdout).not.toMatch(/\bdanube /);
    }
    expect(printed("prduce").stderr).toContain("`danube-js --help`");
  });

  test("registers shell completion only for the invoked program name", () => {
    const { stdout } = printed("completion", "bash");
    expect(stdout).toMatch(/^complete -F _danube_js danube-js$/m);
    expect(stdout).not.toMatch(/_danube(?!_js)|\bdanube /);
    const completed = `${stdout}\nCOMP_WORDS=(danube-js sch); COMP_CWORD=1; _danube_js; echo "$COMPREPLY"`;
    expect(spawnSync("bash", ["-c", completed], { encoding: "utf8" }).stdout).toBe("schema\n");
  });
});
