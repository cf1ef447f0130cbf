import { type Command, command, type Listed } from "../command.ts";
import { print, toJson } from "../output.ts";
import { table } from "../table.ts";
import { adminOptions, withAdmin } from "./connection.ts";
import { remove, removeOptions } from "./remove.ts";

export const list: Listed<Command> = {
  summary: "list namespaces",
  ...command({
    name: "namespaces list",
    about: "List all namespaces.",
    options: adminOptions,
    async run(values) {
      const namespaces = (await withAdmin(values, (admin) => admin.namespaces.list())).toSorted();
      print(values.json ? toJson(namespaces) : namespaces.join("\n"));
      return 0;
    },
  }),
};

export const describe: Listed<Command> = {
  summary: "show the limits of a namespace",
  ...command({
    name: "namespaces describe",
    arguments: ["NAMESPACE"],
    about: "Show the limits of a namespace, as set in the broker configuration.",
    options: adminOptions,
    async run(values, [namespace = ""]) {
      const policies = await withAdmin(values, (admin) => admin.namespaces.policies(namespace));
      const rows = Object.entries(policies).map(([name, limit]) => [
        name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`),
        limit === 0 ? "none" : String(limit),
      ]);
      print(values.json ? toJson({ namespace, ...policies }) : table(["LIMIT", "VALUE"], rows));
      return 0;
    },
  }),
};

export const create: Listed<Command> = {
  summary: "create a namespace",
  ...command({
    name: "namespaces create",
    arguments: ["NAMESPACE"],
    about: "Create a namespace. Does nothing if it already exists.",
    options: adminOptions,
    async run(values, [namespace = ""]) {
      const created = await withAdmin(values, (admin) => admin.namespaces.create(namespace));
      print(values.json ? toJson({ namespace, created }) : `${namespace}: ${created ? "created" : "already exists"}`);
      return 0;
    },
  }),
};

export const deleteNamespace: Listed<Command> = {
  summary: "delete an empty namespace",
  ...command({
    name: "namespaces delete",
    arguments: ["NAMESPACE"],
    about: "Delete a namespace that has no topics. Does nothing if it does not exist.",
    options: removeOptions,
    run: (values, [namespace = ""]) =>
      remove(values, {
        of: { namespace },
        find: async (admin) => ((await admin.namespaces.list()).includes(namespace) ? namespace : undefined),
        loss: () => "after which no topics can be created in it",
        remove: (admin) => admin.namespaces.delete(namespace),
      }),
  }),
};
