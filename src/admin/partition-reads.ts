import type { Admin, AdminSubscriptions } from "./admin.ts";

/** Reads the settings of a topic or partition that is known to exist, without listing its namespace to check that. */
export type PartitionReads = Pick<AdminSubscriptions, "failurePolicy" | "window">;

/** Kept apart from the admin client, because an application's wrapper would copy or replace a property. */
const readsBySubscriptions = new WeakMap<AdminSubscriptions, PartitionReads>();

export function setPartitionReads(subscriptions: AdminSubscriptions, reads: PartitionReads): void {
  readsBySubscriptions.set(subscriptions, reads);
}

/** For an application's wrapper, returns its public methods. */
export function partitionReadsOf({ subscriptions }: Admin): PartitionReads {
  return readsBySubscriptions.get(subscriptions) ?? subscriptions;
}
