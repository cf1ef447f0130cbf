// Create Producer with reliable dispatch topic: messages are stored in the topic's log before they are dispatched.
// Only subscriptions that already exist receive the messages.
import process from "node:process";
import { connect, reliable, text } from "@danube-messaging/client";

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");

const producer = await danube.createProducer({
  topic: "/default/topic_test",
  name: "producer_test",
  schema: text("my_schema"),
  dispatch: reliable({ segmentSizeMb: 5, retention: "until-expired", retentionSeconds: 3_600 }),
});

const id = await producer.send("Hello Danube");
console.log(`sent message ${id.sequence}, ${producer.dispatch}`);

await danube.close();
