// A user program to bundle for Node. Prints the number of messages sent, and the error code for an invalid one.
import { connect, json } from "@danube-messaging/client";

async function main() {
  const danube = connect(process.env["DANUBE_URL"]);
  const events = await danube.createProducer({ topic: "/default/bundled" });
  const { sequence } = await events.send("hello");
  const told = await sendWrongOrder(danube).catch((error) => error.code);
  await danube.close();
  console.log(`${sequence} sent, ${told}`);
}

async function sendWrongOrder(danube) {
  const schema = json("bundled-orders", { schema: { type: "object", required: ["id"] } });
  const orders = await danube.createProducer({ topic: "/default/bundled-orders", schema });
  await orders.send({});
}

void main();
