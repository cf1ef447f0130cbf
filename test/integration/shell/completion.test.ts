import { spawnSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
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
  ["danube-js sch", ["schema"]],
  ["danube-js schema reg", ["register"]],
  ["danube-js consume --del", ["--delimiter"]],
  ["danube-js consume /default/t --type ex", ["exclusive"]],
  ["danube-js broker --mode ", ["cluster", "standalone"]],
  ["danube-js schema register s my", ["my schema.avsc"]],
  ["danube-js consume --tls-ca my", ["my schema.avsc"]],
];

test.each(cases)("bash completes %j", (line, expected) => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: bash parameter expansion
  const code = 'source ./bash; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _danube_js; printf "%s\\n" "${COMPREPLY[@]}"';
  expect(printed("bash", code, "bash", ...line.split(" ")).toSorted()).toEqual(expected);
});

test("bash offers no completions for a free-form value", () => {
  const code =
    // biome-ignore lint/suspicious/noTemplateCurlyInString: bash parameter expansion
    'source ./bash; COMP_WORDS=(danube-js consume --name ""); COMP_CWORD=3; _danube_js; echo ${#COMPREPLY[@]}';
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
    expect(completionsOf("_danube_js")).toContain("schema:manage the schema registry");
    expect(completionsOf("_danube_js_schema")).toContainEqual(expect.stringMatching(/^register:/));
    expect(completionsOf("_danube_js_broker")).toContainEqual(
      expect.stringMatching(/^--mode\[.*\]:MODE:\(standalone cluster\)$/),
    );
    expect(completionsOf("_danube_js_consume")).toContainEqual(expect.stringMatching(/^--tls-ca\[.*\]:FILE:_files$/));
  });
});

test("completes topic and subscription names", async () => {
  const { broker, danube } = await createFixture();
  for (const subscription of ["billing", "$(false)"]) {
    await danube.subscribe({ topic: "/default/orders", subscription, create: { dispatch: "reliable", partitions: 2 } });
  }
  const { stdout } = await shell(
    `danube-js subscriptions list /default/orders --context current
    eval "$(danube-js completion bash)"
    tab() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMP_LINE="$*"; COMP_POINT=999; _danube_js; echo "\${COMPREPLY[@]}"; }
    tab danube-js produce --context local /d
    tab danube-js consume --context local /default/orders -s ""
    tab danube-js subscriptions explain --context local /default/orders b
    tab danube-js subscriptions seek --context local /default/orders billing ""`,
    {
      DANUBE_CONFIG_DIR: folderWith({
        "contexts.toml": `current = "local"\n[contexts.local]\nendpoint = "${broker.adminUrl}"\n`,
      }),
    },
  );
  expect(stdout).toBe("$(false)\nbilling\n/default/orders\nbilling\nbilling\nbeginning next\n");
});

test.each(["bash", "zsh", "fish"])(
  "the %s script leaves the completion of Danube's own program alone",
  async (name) => {
    const { stdout } = await shell(`danube-js completion ${name}`);
    expect(stdout).toContain("danube-js __complete");
    expect(stdout).not.toMatch(/_danube(?!_js)|\bdanube(?![\w-])/);
  },
);
