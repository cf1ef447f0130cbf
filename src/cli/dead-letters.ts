import { type Command, type CommandGroup, defineGroup } from "./command.ts";
import { discard } from "./dead-letters/discard.ts";
import { list } from "./dead-letters/list.ts";
import { replay } from "./dead-letters/replay.ts";

/** The `danube-js dead-letters` commands. */
export const deadLetters: CommandGroup<Command> = defineGroup(
  "dead-letters",
  "Manage dead letters, which are the messages that a consumer failed to handle.",
  { list, replay, discard },
);
