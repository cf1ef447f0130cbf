import { type Command, type CommandGroup, defineGroup } from "./command.ts";
import { check } from "./schema/check.ts";
import { get, latest, subjects, topic, versions } from "./schema/read.ts";
import { attach, policy } from "./schema/topics.ts";
import { compatibility, register, remove, removeSubject } from "./schema/write.ts";

/** The `danube-js schema` commands, which manage the schema registry. */
export const schema: CommandGroup<Command> = defineGroup(
  "schema",
  "Manage the schema registry. A subject is a named schema; its versions are numbered from 1.",
  {
    register,
    check,
    latest,
    get,
    versions,
    subjects,
    compatibility,
    delete: remove,
    "delete-subject": removeSubject,
    attach,
    policy,
    topic,
  },
);
