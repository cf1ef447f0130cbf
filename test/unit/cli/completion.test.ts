import { expect, test } from "vitest";
import { danube } from "../../../src/cli/commands.ts";
import { bash } from "../../../src/cli/completion/bash.ts";
import { placesOf } from "../../../src/cli/completion/command-tree.ts";
import { fish } from "../../../src/cli/completion/fish.ts";
import { zsh } from "../../../src/cli/completion/zsh.ts";
import { run } from "../support/command.ts";

const places = await placesOf(danube);

test("includes every option of every command in each shell completion script", () => {
  for (const { path, options } of places) {
    for (const name of Object.keys(options)) {
      expect(bash(places)).toMatch(new RegExp(`'${path.join(" ")}'\\) echo '.*--${name} `));
      expect(fish(places)).toContain(` -l ${name} `);
      expect(zsh(places)).toContain(`--${name}[`);
    }
  }
});

test("prints a completion script only for supported shells", { timeout: 120_000 }, async () => {
  expect(await run(["completion", "bash"])).toEqual({ code: 0, stdout: `${bash(places)}\n`, stderr: "" });
  expect(await run(["completion", "tcsh"])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("bash, zsh, fish"),
  });
});
