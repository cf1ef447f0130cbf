// A typical user test for Jest, in CommonJS.
const { connect } = require("@danube-messaging/client");
const { startBroker } = require("@danube-messaging/client/testing");

test("publishes an order", async () => {
  const broker = await startBroker();
  const danube = connect(broker.urls[0]);
  const { send } = await danube.createProducer({ topic: "/default/orders" });
  await send("an order");
  expect(broker.messages("/default/orders").map(({ text }) => text)).toEqual(["an order"]);
  await danube.close();
  await broker.close();
});
