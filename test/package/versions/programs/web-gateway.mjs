// Runs the embedded broker with gRPC-Web in this runtime, and publishes and consumes through it.
import { deepEqual } from "node:assert/strict";
import { connect } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const topic = "/default/clicks";
const broker = await startBroker({ brokers: 2, web: true });
await broker.createTopic(topic);
const danube = connect({ brokers: broker.webUrl, transport: "fetch" });
const subscription = await danube.subscribe({ topic, subscription: "s" });
const { send } = await danube.createProducer({ topic });

const sent = ["small", "x".repeat(1_000_000)];
await Promise.all(sent.map((text) => send(text)));
const received = [];
await subscription.run(({ text }) => received.push(text()), { limit: sent.length });

deepEqual(received, sent);
await danube.close();
await broker.close();
