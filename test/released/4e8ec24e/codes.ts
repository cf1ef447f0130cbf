// The fault names that this commit added. Removing or renaming one fails the type check.
import type { BrokerFault } from "@danube-messaging/client/testing";

export const faults: BrokerFault[] = [
  "log-continues-after-upload",
  "overlapping-creations-assign-twice",
  "early-producer-opens-second-log",
  "log-query-opens-stale-log",
];
