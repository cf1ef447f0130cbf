import type { ErrorRow } from "./row.ts";
import { ackRows } from "./rows/ack.ts";
import { anyRows } from "./rows/any.ts";
import { createRows } from "./rows/create.ts";
import { createRaceRows } from "./rows/create-races.ts";
import { lookupRows } from "./rows/lookup.ts";
import { receiveRows } from "./rows/receive.ts";
import { registerRows } from "./rows/register.ts";
import { registryRows } from "./rows/registry.ts";
import { sendRows } from "./rows/send.ts";
import { sendSchemaRows } from "./rows/send-schema.ts";
import { subscribeRows } from "./rows/subscribe.ts";
import { topicSchemaRows } from "./rows/topic-schemas.ts";

/** How Danube 0.23 rejects producer, consumer and registry calls, and how the client must react. */
export const errorRows: readonly ErrorRow[] = [
  ...anyRows,
  ...lookupRows,
  ...createRows,
  ...createRaceRows,
  ...sendRows,
  ...sendSchemaRows,
  ...subscribeRows,
  ...receiveRows,
  ...ackRows,
  ...registerRows,
  ...registryRows,
  ...topicSchemaRows,
];
