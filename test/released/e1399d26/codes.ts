// The codes that this commit added. Removing or renaming one fails the type check.
import type { DanubeEvent } from "@danube-messaging/client";
import type { BrokerFault } from "@danube-messaging/client/testing";

export const warning: Extract<DanubeEvent, { type: "warning" }>["code"] = "INTERCEPTOR_FAILED";
export const fault: BrokerFault = "deleted-topic-keeps-cursors";
