import { expect, test } from "vitest";
import { rootCommand } from "../../../src/cli/commands.ts";
import { generateBashScript } from "../../../src/cli/completion/bash.ts";
import { loadCommandNodes } from "../../../src/cli/completion/command-tree.ts";
import { generateFishScript } from "../../../src/cli/completion/fish.ts";
import { generateZshScript } from "../../../src/cli/completion/zsh.ts";
import { run } from "../../support/command.ts";

const places = await loadCommandNodes(rootCommand);

test("includes every option of every command in each shell completion script", () => {
  for (const { path, options } of places) {
    for (const name of Object.keys(options)) {
      expect(generateBashScript(places)).toMatch(new RegExp(`'${path.join(" ")}'\\) echo '.*--${name} `));
      expect(generateFishScript(places)).toContain(` -l ${name} `);
      expect(generateZshScript(places)).toContain(`--${name}[`);
    }
  }
});

test("prints a completion script only for supported shells", { timeout: 120_000 }, async () => {
  expect(await run(["completion", "bash"])).toEqual({ code: 0, stdout: `${generateBashScript(places)}\n`, stderr: "" });
  expect(await run(["completion", "tcsh"])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("bash, zsh, fish"),
  });
});
