import { type Command, type CommandGroup, command } from "./command.ts";
import { bash } from "./completion/bash.ts";
import { type Place, placesOf } from "./completion/command-tree.ts";
import { fish } from "./completion/fish.ts";
import { zsh } from "./completion/zsh.ts";
import { self } from "./invocation.ts";
import { print } from "./output.ts";
import { UsageError } from "./usage.ts";

const shells: Readonly<Record<string, (places: readonly Place[]) => string>> = { bash, zsh, fish };

/** Creates the `danube completion` command, which generates scripts from the option tables of all commands. */
export function completionOf(danube: CommandGroup): Command {
  return command({
    name: "completion",
    arguments: ["SHELL"],
    about: `
Print a script that completes commands, options and option values in bash, zsh or fish.

  bash: eval "$(danube completion bash)"        in ~/.bashrc
  zsh:  eval "$(danube completion zsh)"         in ~/.zshrc, after compinit
  fish: danube completion fish | source         in ~/.config/fish/config.fish`,
    options: {},
    async run(_, [shell = ""]) {
      const script = Object.hasOwn(shells, shell) ? shells[shell] : undefined;
      if (!script) {
        throw new UsageError(`SHELL must be one of ${Object.keys(shells).join(", ")}`);
      }
      print(renamed(script(await placesOf(danube))));
      return 0;
    },
  });
}

/** Replaces `danube` in a completion script with the name that the CLI was invoked with, such as `danube-js`. */
function renamed(script: string): string {
  const [, name = "danube"] = /^(?:\w+ )?([\w-]+)$/.exec(self) ?? [];
  return script.replace(/_danube/g, `_${name.replace("-", "_")}`).replace(/(?<![\w-])danube(?![\w-])/g, name);
}
