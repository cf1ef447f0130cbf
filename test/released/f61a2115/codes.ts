// The codes and fault names that this commit added. Removing or renaming one fails the type check.
import type { StallCode, WarningEvent } from "@danube-messaging/client";
import type { BrokerFault } from "@danube-messaging/client/testing";

export const stalls: StallCode[] = ["TOKEN_UNAVAILABLE", "RECEIVE_STALLED"];

export const warnings: WarningEvent["code"][] = [...stalls, "DATE_AMBIGUOUS", "TOPIC_GROWN"];

export const faults: BrokerFault[] = [
  "key-shared-redelivers-late",
  "blocked-subscription-locks-topic",
  "canceled-creation-orphans-topic",
];
