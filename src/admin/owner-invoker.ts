import type { OwnerInvoker } from "../cluster/operations/optional-admin.ts";
import type { Admin } from "./admin.ts";
import type { InternalSubscriptions } from "./subscriptions.ts";

/** Returns the means to call the owner of a topic or partition through the `admin` option, if that is set. */
export function ownerInvokerOf(admin: Admin | undefined): OwnerInvoker | undefined {
  return (admin?.subscriptions as Partial<InternalSubscriptions> | undefined)?.ownerInvoker;
}
