// Waits for a message that the test publishes after it has restarted the broker, and then publishes one itself.
import process from "node:process";
import { connect } from "@danube-messaging/client";

const danube = connect({ ...JSON.parse(process.argv[2]), onEvent() {} });
const subscription = await danube.subscribe({ topic: "/default/in", subscription: "s" });
const { send } = await danube.createProducer({ topic: "/default/out" });
await send("before");
await subscription.run(({ text }) => send(text()), { limit: 1 });
await danube.close();
