// Sends dead letters to where they come from, once what they failed for is mended. All subscriptions there get them.
// Run it with: node examples/consumer/dead-letters.ts /default/dead-jobs

import process from "node:process";
import { connect, type DeadLetter, type Producer } from "@danube-messaging/client";

const [topic = "/default/dead-jobs"] = process.argv.slice(2);
await using danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
const letters = await danube.subscribe({ topic, subscription: "dead-letters" });
const producers = new Map<string, Producer<Uint8Array>>();

/** A producer that sends payloads unchanged, marked with the schema version that wrote them. */
async function producerFor({ topic, schema }: DeadLetter): Promise<Producer<Uint8Array>> {
  if (!schema) {
    return danube.createProducer({ topic });
  }
  const { subject, type, version } = await danube.schemas.get(schema.schemaId, schema.version);
  const encode = (payload: Uint8Array) => payload;
  return danube.createProducer({ topic, schema: { subject, type, version, register: false, encode } });
}

// A letter is acknowledged when it was sent: what ends this program in between loses none.
for await (const { bytes, key, text, deadLetter } of letters.messages({ forMs: 5_000 })) {
  if (deadLetter) {
    const id = `${deadLetter.topic} ${deadLetter.schema?.schemaId} ${deadLetter.schema?.version}`;
    const producer = producers.get(id) ?? (await producerFor(deadLetter));
    producers.set(id, producer);
    await producer.send(bytes, { key, attributes: deadLetter.attributes, controlAttributes: "keep" });
    console.log(`${text()} (${deadLetter.reason})`);
  }
}
