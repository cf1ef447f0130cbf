// Jest's fake timers also replace `process.nextTick`, here before the package is loaded.
jest.useFakeTimers();
const { connect } = require("@danube-messaging/client");
const { startBroker } = require("@danube-messaging/client/testing");

test("the embedded broker responds under fake timers", async () => {
  const broker = await startBroker();
  await broker.createTopic("/default/orders");
  const danube = connect(broker.urls[0]);
  const { send } = await danube.createProducer({ topic: "/default/orders" });
  await send("an order");
  expect(broker.messages("/default/orders")).toHaveLength(1);
  await danube.close();
  await broker.close();
}, 60_000);
