// The code that this commit added. Removing or renaming it fails the type check.
import type { DanubeEvent } from "@danube-messaging/client";

export const warning: Extract<DanubeEvent, { type: "warning" }>["code"] = "SUBSCRIPTION_NAME";
