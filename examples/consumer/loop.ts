// Prints the messages of a topic until Ctrl-C.
// It creates a missing topic as non-reliable, which drops messages while no consumer is connected.
// Run it with: node examples/consumer/loop.ts

import process from "node:process";
import { connect } from "@danube-messaging/client";

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
const orders = await danube.subscribe({
  topic: "/default/text-orders",
  subscription: "printer",
  create: { dispatch: "non-reliable" },
});
process.once("SIGINT", orders.stop);
process.once("SIGTERM", orders.stop);
console.log("waiting for messages");

// Each message is acknowledged when the loop requests the next one.
for await (const message of orders) {
  console.log(`${message.publishedAt.toISOString()} ${message.key ?? "-"} ${message.text()}`);
}

await danube.close();
