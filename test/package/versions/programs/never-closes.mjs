// Publishes one message and prints the result. It closes nothing, and must still exit.
import process from "node:process";
import { connect } from "@danube-messaging/client";

try {
  const danube = connect({ ...JSON.parse(process.argv[2]), onEvent() {} });
  const { send } = await danube.createProducer({ topic: "/default/orders" });
  await send("one");
  console.log("sent");
} catch (error) {
  console.log(`${error.code ?? error.name}: ${error.message}`);
}
