// The codes and fault names that this commit added. Removing or renaming one fails the type check.
import type { WarningEvent } from "@danube-messaging/client";
import type { BrokerFault } from "@danube-messaging/client/testing";

export const warnings: WarningEvent["code"][] = ["NOT_KEY_SHARED"];

export const faults: BrokerFault[] = ["restart-redelivers-old-log"];
