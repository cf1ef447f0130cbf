// The nats.js equivalent of cold-start.mjs: cold-start-nats.mjs SERVERS SUBJECT. JetStream acknowledges the message.
import { jetstream } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";

const [servers, subject] = globalThis.Deno?.args ?? process.argv.slice(2);
const connection = await connect({ servers });
await jetstream(connection).publish(subject, "hello");
console.log(performance.now());
await connection.close();
