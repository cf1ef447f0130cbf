// The nats.js equivalent of cold-start.mjs: cold-start-nats.mjs SERVERS SUBJECT. JetStream acknowledges the message.
import process from "node:process";

const [servers, subject] = process.argv.slice(2);
const [{ connect }, { jetstream }] = await Promise.all([
  import("@nats-io/transport-node"),
  import("@nats-io/jetstream"),
]);
const connection = await connect({ servers });
await jetstream(connection).publish(subject, "hello");
console.log(performance.now());
await connection.close();
