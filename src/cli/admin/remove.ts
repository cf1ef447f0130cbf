import type { Admin } from "../../admin/admin.ts";
import { isDanubeError } from "../../errors.ts";
import { confirmAction, confirmOptions } from "../confirm.ts";
import type { Values } from "../options.ts";
import { print, toJson } from "../output.ts";
import { toSingleLine } from "../table.ts";
import { adminOptions, withAdmin } from "./connection.ts";

/** The options of every command that calls {@link remove}. */
export const removeOptions: typeof confirmOptions & typeof adminOptions = { ...confirmOptions, ...adminOptions };

interface Removal<T> {
  /** The names that identify the resource, most specific first, such as `{ subscription, topic }`. */
  readonly names: Readonly<Record<string, string>>;
  /** Looks up the resource. If it does not exist, resolves with `undefined` or rejects with `TOPIC_NOT_FOUND`. */
  find(admin: Admin): Promise<T | undefined>;
  /** Describes the consequences of the deletion. The text completes the prompt "This deletes NAME, …". */
  describeImpact(resource: T): string;
  /** Resolves with `false` if the resource turns out not to exist. */
  remove(admin: Admin): Promise<boolean>;
}

/** Prompts for confirmation and deletes a resource, if it exists. Resolves with the exit code. */
export async function remove<T>(
  values: Values<typeof removeOptions>,
  { names, find, describeImpact, remove }: Removal<T>,
): Promise<number> {
  const name = Object.values(names).join(" of ");
  const deleted = await withAdmin(values, async (admin) => {
    const resource = await find(admin).catch((error: unknown) => {
      if (isDanubeError(error) && error.code === "TOPIC_NOT_FOUND") {
        return undefined;
      }
      throw error;
    });
    if (resource === undefined) {
      return false;
    }
    if (!(await confirmAction(toSingleLine(`This deletes ${name}, ${describeImpact(resource)}`), values))) {
      return undefined;
    }
    return remove(admin);
  });
  if (deleted === undefined) {
    return 1;
  }
  print(values.json ? toJson({ ...names, deleted }) : toSingleLine(`${name}: ${deleted ? "deleted" : "not found"}`));
  return 0;
}
