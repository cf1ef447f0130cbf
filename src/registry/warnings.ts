// `registerSchema` needs only `danube.schemas`, so it finds the client's event log through that object.

import { createEventLog, type EventLog, type WarningEvent } from "../events.ts";
import type { Schemas } from "./schemas.ts";

const eventLogs = /* @__PURE__ */ new WeakMap<Schemas, EventLog>();

export function reportingTo(events: EventLog, schemas: Schemas): Schemas {
  eventLogs.set(schemas, events);
  return schemas;
}

/** Emits a warning from the client that `schemas` belongs to. For a wrapper or a fake, prints it. */
export function warnThrough(schemas: Schemas, code: WarningEvent["code"], message: string): void {
  (eventLogs.get(schemas) ?? createEventLog(undefined)).warn(code, message);
}
