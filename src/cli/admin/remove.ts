import type { Admin } from "../../admin/admin.ts";
import { isDanubeError } from "../../errors.ts";
import { confirmOptions, isConfirmed } from "../confirm.ts";
import type { Values } from "../options.ts";
import { print, toJson } from "../output.ts";
import { plain } from "../table.ts";
import { adminOptions, withAdmin } from "./connection.ts";

/** The options of every command that calls {@link remove}. */
export const removeOptions: typeof confirmOptions & typeof adminOptions = { ...confirmOptions, ...adminOptions };

interface Removal<T> {
  /** The names that identify the resource, most specific first, such as `{ subscription, topic }`. */
  readonly of: Readonly<Record<string, string>>;
  /** Looks up the resource. If it does not exist, resolves with `undefined` or rejects with `TOPIC_NOT_FOUND`. */
  find(admin: Admin): Promise<T | undefined>;
  /** Describes the consequences of the deletion. The text completes the prompt "This deletes NAME, …". */
  loss(found: T): string;
  remove(admin: Admin): Promise<unknown>;
}

/** Prompts for confirmation and deletes a resource, if it exists. Resolves with the exit code. */
export async function remove<T>(
  values: Values<typeof removeOptions>,
  { of, find, loss, remove }: Removal<T>,
): Promise<number> {
  const name = Object.values(of).join(" of ");
  const deleted = await withAdmin(values, async (admin) => {
    const found = await find(admin).catch((error: unknown) => {
      if (isDanubeError(error) && error.code === "TOPIC_NOT_FOUND") {
        return undefined;
      }
      throw error;
    });
    if (found === undefined) {
      return false;
    }
    if (!(await isConfirmed(plain(`This deletes ${name}, ${loss(found)}`), values))) {
      return undefined;
    }
    await remove(admin);
    return true;
  });
  if (deleted === undefined) {
    return 1;
  }
  print(values.json ? toJson({ ...of, deleted }) : plain(`${name}: ${deleted ? "deleted" : "not found"}`));
  return 0;
}
