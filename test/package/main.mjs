// Imports the package by name and publishes a message.
import { connect } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker();
const danube = connect(broker.urls[0]);
const producer = await danube.createProducer({ topic: "/default/main" });
await producer.send("hello");
await producer.close();
await danube.close();
console.log(broker.messages("/default/main").map(({ text }) => text));
await broker.close();
