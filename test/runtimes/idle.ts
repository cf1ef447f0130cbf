// Run directly by each runtime, with a broker URL as its argument. Publishes, closes nothing, and must still exit.
import process from "node:process";
import { connect } from "@danube-messaging/client";

const danube = connect({ brokers: process.argv[2] ?? "", onEvent: () => {} });
const { send } = await danube.createProducer({ topic: `/default/idle-${process.pid}` });
await send("x");
console.log("sent");
