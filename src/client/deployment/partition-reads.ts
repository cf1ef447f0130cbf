import type { Admin } from "../../admin/admin.ts";
import type { InternalSubscriptions } from "../../admin/subscriptions.ts";

/** Returns the means to read the settings of a partition that has just been listed. */
export function partitionReadsOf({ subscriptions }: Admin): InternalSubscriptions["ofExisting"] {
  // An application may pass a wrapper that has only the public methods.
  return (subscriptions as Partial<InternalSubscriptions>).ofExisting ?? subscriptions;
}
