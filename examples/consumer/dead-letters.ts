// Republishes dead letters to their original topics. Use it after fixing the cause of the failures.
// Every subscription of the original topic receives them again.
// Run it with: node examples/consumer/dead-letters.ts /default/dead-jobs

import process from "node:process";
import { connect, type DeadLetter, type Producer } from "@danube-messaging/client";

const [topic = "/default/dead-jobs"] = process.argv.slice(2);
await using danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
const letters = await danube.subscribe({ topic, subscription: "dead-letters" });
const producers = new Map<string, Producer<Uint8Array>>();

/** Creates a producer that sends payloads unchanged, with their original schema version. */
async function producerFor({ topic, schema }: DeadLetter): Promise<Producer<Uint8Array>> {
  if (!schema) {
    return danube.createProducer({ topic });
  }
  const { subject, type, version } = await danube.schemas.get(schema.schemaId, schema.version);
  const encode = (payload: Uint8Array) => payload;
  return danube.createProducer({ topic, schema: { subject, type, version, register: false, encode } });
}

// A dead letter is acknowledged only after it is republished, so none are lost if this process crashes.
for await (const { bytes, key, text, deadLetter } of letters.messages({ forMs: 5_000 })) {
  if (deadLetter) {
    const id = `${deadLetter.topic} ${deadLetter.schema?.schemaId} ${deadLetter.schema?.version}`;
    const producer = producers.get(id) ?? (await producerFor(deadLetter));
    producers.set(id, producer);
    await producer.send(bytes, { key, attributes: deadLetter.attributes, controlAttributes: "keep" });
    console.log(`${text()} (${deadLetter.reason})`);
  }
}
