import { type Command, defineCommand, type WithSummary } from "../command.ts";
import { print, toJson } from "../output.ts";
import { formatTable } from "../table.ts";
import { adminOptions, withAdmin } from "./connection.ts";
import { remove, removeOptions } from "./remove.ts";

export const list: WithSummary<Command> = {
  summary: "list namespaces",
  ...defineCommand({
    name: "namespaces list",
    description: "List all namespaces.",
    options: adminOptions,
    async run(values) {
      const namespaces = (await withAdmin(values, (admin) => admin.namespaces.list())).toSorted();
      print(values.json ? toJson(namespaces) : namespaces.join("\n"));
      return 0;
    },
  }),
};

export const describe: WithSummary<Command> = {
  summary: "show the limits of a namespace",
  ...defineCommand({
    name: "namespaces describe",
    arguments: ["NAMESPACE"],
    description: "Show the limits of a namespace, as set in the broker configuration.",
    options: adminOptions,
    async run(values, [namespace = ""]) {
      const policies = await withAdmin(values, (admin) => admin.namespaces.policies(namespace));
      const rows = Object.entries(policies).map(([name, limit]) => [
        name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`),
        limit === 0 ? "none" : String(limit),
      ]);
      print(values.json ? toJson({ namespace, ...policies }) : formatTable(["LIMIT", "VALUE"], rows));
      return 0;
    },
  }),
};

export const create: WithSummary<Command> = {
  summary: "create a namespace",
  ...defineCommand({
    name: "namespaces create",
    arguments: ["NAMESPACE"],
    description: "Create a namespace. Does nothing if it already exists.",
    options: adminOptions,
    async run(values, [namespace = ""]) {
      const created = await withAdmin(values, (admin) => admin.namespaces.create(namespace));
      print(values.json ? toJson({ namespace, created }) : `${namespace}: ${created ? "created" : "already exists"}`);
      return 0;
    },
  }),
};

export const deleteNamespace: WithSummary<Command> = {
  summary: "delete an empty namespace",
  ...defineCommand({
    name: "namespaces delete",
    arguments: ["NAMESPACE"],
    description: "Delete a namespace that has no topics. Does nothing if it does not exist.",
    options: removeOptions,
    run: (values, [namespace = ""]) =>
      remove(values, {
        names: { namespace },
        find: async (admin) => ((await admin.namespaces.list()).includes(namespace) ? namespace : undefined),
        describeImpact: () => "after which no topics can be created in it",
        remove: (admin) => admin.namespaces.delete(namespace),
      }),
  }),
};
