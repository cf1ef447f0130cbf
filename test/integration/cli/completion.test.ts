import { expect, test } from "vitest";
import { rootCommand } from "../../../src/cli/commands.ts";
import { generateBashScript } from "../../../src/cli/completion/bash.ts";
import { loadCommandNodes } from "../../../src/cli/completion/command-tree.ts";
import { generateFishScript } from "../../../src/cli/completion/fish.ts";
import { generateZshScript } from "../../../src/cli/completion/zsh.ts";
import { run } from "../../support/command.ts";

const places = await loadCommandNodes(rootCommand);

test("includes every option of every command in each shell completion script", () => {
  const bash = generateBashScript(places);
  const fish = generateFishScript(places);
  const zsh = generateZshScript(places);
  for (const { path, options } of places) {
    const fishCondition = path.map((word) => `__fish_seen_subcommand_from ${word}`).join("; and ");
    const zshFunction = zsh.split("\n}\n").find((text) => text.startsWith(`_danube_js_${path.join("_")}()`));
    for (const name of Object.keys(options)) {
      expect(bash).toMatch(new RegExp(`'${path.join(" ")}'\\) echo '.*--${name} `));
      expect(fish).toContain(`-n '${fishCondition}' -l ${name} `);
      expect(zshFunction).toContain(`--${name}[`);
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
