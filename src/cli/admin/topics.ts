import type { TopicDescription, TopicSummary } from "../../admin/admin.ts";
import { isDeadLetters, namespaceOf } from "../../admin/find-topics.ts";
import { type Command, command, type Listed } from "../command.ts";
import { print, toJson } from "../output.ts";
import { count } from "../progress.ts";
import { table } from "../table.ts";
import { UsageError, wholeNumber } from "../usage.ts";
import { adminOptions, withAdmin } from "./connection.ts";
import { remove, removeOptions } from "./remove.ts";

export const list: Listed<Command> = {
  summary: "list topics",
  ...command({
    name: "topics list",
    arguments: ["[NAMESPACE]"],
    about: "List all topics, or the topics of one namespace.",
    options: adminOptions,
    async run(values, [namespace]) {
      const topics = await withAdmin(values, async (admin) => {
        const namespaces = namespace === undefined ? await admin.namespaces.list() : [namespace];
        const found = await Promise.all(namespaces.map((one) => admin.topics.list({ namespace: one })));
        return grouped(found.flat());
      });
      const rows = topics.map((one) => [one.topic, one.dispatch, partitionsOf(one), brokersOf(one)]);
      print(values.json ? toJson(topics) : table(["TOPIC", "DISPATCH", "PARTITIONS", "BROKERS"], rows));
      return 0;
    },
  }),
};

export const describe: Listed<Command> = {
  summary: "show a topic's dispatch mode, partitions and subscriptions",
  ...command({
    name: "topics describe",
    arguments: ["TOPIC"],
    about: "Show a topic's dispatch mode, partitions, brokers and subscriptions.",
    options: adminOptions,
    async run(values, [topic = ""]) {
      const found = await withAdmin(values, (admin) => admin.topics.describe(topic));
      const rows = [
        ["dispatch", found.dispatch],
        ["partitions", partitionsOf(found) || "none"],
        ["brokers", brokersOf(found) || "not reported in standalone mode"],
        ["subscriptions", found.subscriptions.join(", ") || "none"],
      ];
      print(values.json ? toJson(found) : table(["topic", topic], rows));
      return 0;
    },
  }),
};

export const create: Listed<Command> = {
  summary: "create a topic",
  ...command({
    name: "topics create",
    arguments: ["TOPIC"],
    about: `Create a topic, or its missing partitions. Does nothing if the topic already exists. TOPIC has the form /namespace/topic.

  danube topics create /default/orders --reliable --partitions 4`,
    options: {
      reliable: { type: "boolean", help: "store messages until they are acknowledged" },
      "non-reliable": { type: "boolean", help: "deliver to connected consumers only; do not store messages (default)" },
      partitions: { type: "string", value: "N", help: "number of partitions (default: not partitioned)" },
      ...adminOptions,
    },
    async run(values, [topic = ""]) {
      if (values.reliable && values["non-reliable"]) {
        throw new UsageError("--reliable and --non-reliable are mutually exclusive");
      }
      const dispatch = values.reliable ? "reliable" : "non-reliable";
      const partitions = wholeNumber("partitions", values.partitions, 1);
      const created = await withAdmin(values, (admin) => admin.topics.create(topic, { dispatch, partitions }));
      print(
        values.json ? toJson({ topic, created }) : `${topic}: ${created ? `created, ${dispatch}` : "already exists"}`,
      );
      return 0;
    },
  }),
};

export const deleteTopic: Listed<Command> = {
  summary: "delete a topic, with its messages and subscriptions",
  ...command({
    name: "topics delete",
    arguments: ["TOPIC"],
    about: "Delete a topic, with its messages and subscriptions. Does nothing if the topic does not exist.",
    options: removeOptions,
    run: (values, [topic = ""]) =>
      remove(values, {
        of: { topic },
        async find(admin) {
          const found = await admin.topics.describe(topic);
          const all = await admin.topics.list({ namespace: namespaceOf(topic) });
          return {
            ...found,
            deadLetters: all.filter((one) => isDeadLetters(topic, one.topic)).map((one) => one.topic),
          };
        },
        loss({ partitions, subscriptions, deadLetters }) {
          const parts = partitions.length > 1 ? `${count(partitions.length, "partition")} and ` : "";
          const names = subscriptions.length > 0 ? `, and the subscriptions ${subscriptions.join(", ")}` : "";
          const letters = deadLetters.length > 0 ? `, and the dead letters in ${deadLetters.join(", ")}` : "";
          return `with ${parts}all messages${names}${letters}`;
        },
        remove: (admin) => admin.topics.delete(topic),
      }),
  }),
};

export const unload: Listed<Command> = {
  summary: "move a topic to another broker",
  ...command({
    name: "topics unload",
    arguments: ["TOPIC"],
    about: `Move a reliable topic to another broker in the cluster. Producers and consumers reconnect automatically.

Non-reliable topics cannot be moved; they are reassigned when their broker stops.`,
    options: {
      yes: { type: "boolean", short: "y", help: "has no effect, because this command never prompts for confirmation" },
      ...adminOptions,
    },
    async run(values, [topic = ""]) {
      await withAdmin(values, (admin) => admin.topics.unload(topic));
      print(values.json ? toJson({ topic, unloaded: true }) : `${topic}: moving to another broker`);
      return 0;
    },
  }),
};

type Listing = Omit<TopicDescription, "subscriptions">;

/** Groups partitions by topic. Brokers list each partition as a separate topic. */
function grouped(all: readonly TopicSummary[]): Listing[] {
  const topics = new Map<string, Listing>();
  for (const one of all) {
    const topic = one.topic.replace(/-part-\d+$/, "");
    const known = topics.get(topic) ?? { topic, dispatch: one.dispatch, partitions: [] };
    known.partitions.push(one);
    topics.set(topic, known);
  }
  return [...topics.values()].sort((a, b) => (a.topic < b.topic ? -1 : 1));
}

function partitionsOf({ topic, partitions }: Listing): string {
  return partitions[0]?.topic === topic ? "" : String(partitions.length);
}

function brokersOf({ partitions }: Listing): string {
  return [...new Set(partitions.map(({ broker = "" }) => broker))].filter(Boolean).join(", ");
}
