import { describe } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import type { Admin } from "./admin.ts";
import { ownerInvokerOf } from "./owner-invoker.ts";

/** Validates the `admin` option of `createProducer` and `subscribe`. */
export function checkAdmin(name: string, admin: unknown): void {
  if (typeof ownerInvokerOf(admin as Admin | undefined) !== "function") {
    throw optionError(
      name,
      `must be a client returned by connectAdmin() of the /admin entry point; received ${describe(admin)}`,
    );
  }
}
