// Run natively by each runtime against the broker in its argument: publishes, closes nothing, and must end by itself all the same.
import process from "node:process";
import { connect } from "@danube-messaging/client";

const danube = connect({ brokers: process.argv[2] ?? "", onEvent: () => {} });
const { send } = await danube.createProducer({ topic: `/default/idle-${process.pid}` });
await send("x");
console.log("sent");
