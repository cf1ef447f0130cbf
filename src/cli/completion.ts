import { type Command, type CommandGroup, defineCommand } from "./command.ts";
import { generateBashScript } from "./completion/bash.ts";
import { type CommandNode, loadCommandNodes } from "./completion/command-tree.ts";
import { generateFishScript } from "./completion/fish.ts";
import { generateZshScript } from "./completion/zsh.ts";
import { print } from "./output.ts";
import { UsageError } from "./usage.ts";

const generators: Readonly<Record<string, (nodes: readonly CommandNode[]) => string>> = {
  bash: generateBashScript,
  zsh: generateZshScript,
  fish: generateFishScript,
};

/** Creates the `danube-js completion` command, which generates scripts from the option tables of all commands. */
export function createCompletionCommand(root: CommandGroup): Command {
  return defineCommand({
    name: "completion",
    arguments: ["SHELL"],
    description: `
Print a script that completes commands, options and option values in bash, zsh or fish.

  bash: eval "$(danube-js completion bash)"        in ~/.bashrc
  zsh:  eval "$(danube-js completion zsh)"         in ~/.zshrc, after compinit
  fish: danube-js completion fish | source         in ~/.config/fish/config.fish`,
    options: {},
    async run(_, [shell = ""]) {
      const generate = Object.hasOwn(generators, shell) ? generators[shell] : undefined;
      if (!generate) {
        throw new UsageError(`SHELL must be one of ${Object.keys(generators).join(", ")}`);
      }
      print(generate(await loadCommandNodes(root)));
      return 0;
    },
  });
}
