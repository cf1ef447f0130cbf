import { spawnSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { danube } from "../../../src/cli/commands.ts";
import { bash } from "../../../src/cli/completion/bash.ts";
import { fish } from "../../../src/cli/completion/fish.ts";
import { type Place, placesOf } from "../../../src/cli/completion/place.ts";
import { zsh } from "../../../src/cli/completion/zsh.ts";
import { run } from "../support/command.ts";

let places: Place[];
let folder: string;
beforeAll(async () => {
  places = await placesOf(danube);
  folder = await mkdtemp(join(tmpdir(), "danube-completion-"));
  await writeFile(join(folder, "my schema.avsc"), "");
  await Promise.all(
    Object.entries({ bash, fish, zsh }).map(([name, script]) => writeFile(join(folder, name), script(places))),
  );
});
afterAll(() => rm(folder, { recursive: true }));

/** What a shell prints that has read its script. */
function printed(shell: string, code: string, ...args: string[]): string[] {
  const { stdout, stderr, status } = spawnSync(shell, ["-c", code, ...args], { cwd: folder, encoding: "utf8" });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  return stdout.trimEnd().split("\n");
}

/** CI has all of them. */
const has = (shell: string) => process.env["DANUBE_TEST"] === "all" || spawnSync(shell, ["-c", "true"]).status === 0;

const cases: [line: string, expected: string[]][] = [
  ["danube sch", ["schema"]],
  ["danube schema reg", ["register"]],
  ["danube consume --del", ["--delimiter"]],
  ["danube consume /default/t --type ex", ["exclusive"]],
  ["danube broker --mode ", ["cluster", "standalone"]],
  ["danube schema register s my", ["my schema.avsc"]],
  ["danube consume --tls-ca my", ["my schema.avsc"]],
];

test.each(cases)("bash: %s", (line, expected) => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is bash's own
  const code = 'source ./bash; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _danube; printf "%s\\n" "${COMPREPLY[@]}"';
  expect(printed("bash", code, "bash", ...line.split(" ")).toSorted()).toEqual(expected);
});

test("bash: what cannot be known is not completed, by files for example", () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is bash's own
  const code = 'source ./bash; COMP_WORDS=(danube consume --name ""); COMP_CWORD=3; _danube; echo ${#COMPREPLY[@]}';
  expect(printed("bash", code)).toEqual(["0"]);
});

describe.runIf(has("fish"))("fish", () => {
  test.each(cases)("%s", (line, expected) => {
    const found = printed("fish", `source ./fish; complete -C "${line}"`).map((text) => text.split("\t")[0]);
    expect(found.map((text) => text?.replaceAll("\\", "")).toSorted()).toEqual(expected);
  });
});

describe.runIf(has("zsh"))("zsh", () => {
  test("knows commands, and the options of each", () => {
    // What a terminal would show is made by these.
    const stubs = "compdef() {}; _describe() { print -rl -- $known }; _arguments() { state=command; print -rl -- $@ }";
    const shown = (name: string) => printed("zsh", `${stubs}; source ./zsh; ${name}`);
    expect(shown("_danube")).toContain("schema:read and write the schema registry");
    expect(shown("_danube_schema")).toContainEqual(expect.stringMatching(/^register:/));
    expect(shown("_danube_broker")).toContainEqual(expect.stringMatching(/^--mode\[.*\]:MODE:\(standalone cluster\)$/));
    expect(shown("_danube_consume")).toContainEqual(expect.stringMatching(/^--tls-ca\[.*\]:FILE:_files$/));
  });
});

test("every option of every command is in every script", () => {
  for (const { path, options } of places) {
    for (const name of Object.keys(options)) {
      expect(bash(places)).toMatch(new RegExp(`'${path.join(" ")}'\\) echo '.*--${name} `));
      expect(fish(places)).toContain(` -l ${name} `);
      expect(zsh(places)).toContain(`--${name}[`);
    }
  }
});

test("the command prints a script, and knows no other shell", { timeout: 120_000 }, async () => {
  expect(await run(["completion", "bash"])).toEqual({ code: 0, stdout: `${bash(places)}\n`, stderr: "" });
  expect(await run(["completion", "tcsh"])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("bash, zsh, fish"),
  });
});
