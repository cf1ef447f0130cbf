// Access Mode: two shared producers, then an exclusive one.
// The topic is non-reliable, so it drops messages while no consumer is connected.
import process from "node:process";
import { connect, DanubeError, text } from "@danube-messaging/client";

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");

const topic = "/default/topic_test";
const schema = text("my_schema");

// Shared is the default.
const first = await danube.createProducer({ topic, schema, name: "producer_1", access: "shared" });
const second = await danube.createProducer({ topic, schema, name: "producer_2", access: "shared" });
await first.send("Hello from the first");
await second.send("Hello from the second");
console.log("shared: both have sent");
await first.close();
await second.close();

// This client rejects other producers on the topic. Brokers do not enforce exclusive access across clients, and the
// client emits a warning about that.
const alone = await danube.createProducer({ topic, schema, name: "producer_test", access: "exclusive" });
await alone.send("Hello Danube");
try {
  await danube.createProducer({ topic, schema, name: "producer_3" });
  console.log("exclusive: the second producer was unexpectedly accepted");
} catch (error) {
  if (!(error instanceof DanubeError)) {
    throw error;
  }
  console.log(`exclusive: another producer was rejected, ${error.code}`);
}

await danube.close();
