import * as namespace from "./admin/namespaces.ts";
import * as subscription from "./admin/subscriptions.ts";
import * as topic from "./admin/topics.ts";
import { type Command, type CommandGroup, defineGroup } from "./command.ts";

// Commands that use the admin API. Publishing and consuming do not require it.

export const topics: CommandGroup<Command> = defineGroup(
  "topics",
  "Manage the topics of a cluster through the admin API.",
  {
    list: topic.list,
    describe: topic.describe,
    create: topic.create,
    delete: topic.deleteTopic,
    unload: topic.unload,
  },
);

export const subscriptions: CommandGroup<Command> = defineGroup(
  "subscriptions",
  "Manage subscriptions through the admin API. A subscription that does not exist is created by its first consumer.",
  {
    list: subscription.list,
    create: subscription.create,
    backlog: subscription.backlog,
    explain: subscription.explain,
    policy: subscription.policy,
    window: subscription.window,
    seek: subscription.seek,
    unsubscribe: subscription.unsubscribe,
  },
);

export const namespaces: CommandGroup<Command> = defineGroup(
  "namespaces",
  "Manage the namespaces of a cluster. The namespace is the first segment of a topic name.",
  {
    list: namespace.list,
    describe: namespace.describe,
    create: namespace.create,
    delete: namespace.deleteNamespace,
  },
);
