import { type Command, type CommandGroup, defineCommand } from "./command.ts";
import { generateBashScript } from "./completion/bash.ts";
import { type CommandNode, loadCommandNodes } from "./completion/command-tree.ts";
import { generateFishScript } from "./completion/fish.ts";
import { generateZshScript } from "./completion/zsh.ts";
import { cliName } from "./invocation.ts";
import { print } from "./output.ts";
import { UsageError } from "./usage.ts";

const generators: Readonly<Record<string, (nodes: readonly CommandNode[]) => string>> = {
  bash: generateBashScript,
  zsh: generateZshScript,
  fish: generateFishScript,
};

/** Creates the `danube completion` command, which generates scripts from the option tables of all commands. */
export function createCompletionCommand(root: CommandGroup): Command {
  return defineCommand({
    name: "completion",
    arguments: ["SHELL"],
    description: `
Print a script that completes commands, options and option values in bash, zsh or fish.

  bash: eval "$(danube completion bash)"        in ~/.bashrc
  zsh:  eval "$(danube completion zsh)"         in ~/.zshrc, after compinit
  fish: danube completion fish | source         in ~/.config/fish/config.fish`,
    options: {},
    async run(_, [shell = ""]) {
      const generate = Object.hasOwn(generators, shell) ? generators[shell] : undefined;
      if (!generate) {
        throw new UsageError(`SHELL must be one of ${Object.keys(generators).join(", ")}`);
      }
      print(replaceCommandName(generate(await loadCommandNodes(root))));
      return 0;
    },
  });
}

/** Replaces `danube` in a completion script with the name that the CLI was invoked with, such as `danube-js`. */
function replaceCommandName(script: string): string {
  const [, name = "danube"] = /^(?:\w+ )?([\w-]+)$/.exec(cliName) ?? [];
  return script.replace(/_danube/g, `_${name.replace("-", "_")}`).replace(/(?<![\w-])danube(?![\w-])/g, name);
}
