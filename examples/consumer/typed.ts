// Publishes and consumes orders with a shared schema, so that both sides are typed.
// The topic is non-reliable, so it drops messages while no consumer is connected.
// Run it with: node examples/consumer/typed.ts

import process from "node:process";
import { connect, json } from "@danube-messaging/client";

interface Order {
  id: number;
  items: string[];
}

const order = json<Order>("orders");

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
try {
  const topic = "/default/typed-orders";
  const producer = await danube.createProducer({ topic, schema: order });
  const orders = await danube.subscribe({ topic, subscription: "billing", schema: order });

  await producer.send({ id: 17, items: ["tea", "cups"] });

  for await (const { payload } of orders.messages({ limit: 1 })) {
    console.log(`order ${payload.id}: ${payload.items.join(" and ")}`);
  }
} finally {
  await danube.close();
}
