// Bills the dead letters again. Run it with the consumer's settings, once a working release is deployed.

import process from "node:process";
import { connect } from "@danube-messaging/client";
import { bill } from "./billing.ts";
import { brokers, type Order, schema, token } from "./config.ts";
import { type DeadLetter, deleteDeadLetter, listDeadLetters } from "./database.ts";
import { logError } from "./lifecycle.ts";

const danube = connect({ brokers, token });
await schema.prepare?.();
const letters = await listDeadLetters();
let failed = 0;
for (const letter of letters) {
  const { id, key, attributes = {}, reason = "unknown" } = letter;
  try {
    await bill({ id, key, attributes, payload: await decode(letter) }, { signal: AbortSignal.timeout(30_000) });
    await deleteDeadLetter(id);
  } catch (error) {
    failed++;
    logError(`dead letter ${id} failed again, and is kept (first reason: ${reason})`, error);
  }
}
console.log(`replayed ${letters.length - failed} of ${letters.length} dead letters`);
process.exit(failed > 0 ? 1 : 0);

/** A format such as Avro's "datum" needs the version that the message was written with, which the registry has. */
async function decode({ bytes, schema: writer }: DeadLetter): Promise<Order> {
  if (schema.decodeWith && writer) {
    const { definition } = await danube.schemas.get(writer.schemaId, writer.version);
    return schema.decodeWith(definition)(bytes) as Order;
  }
  return schema.decode?.(bytes) as Order;
}
