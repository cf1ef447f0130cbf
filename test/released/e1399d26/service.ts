import { deepEqual, equal } from "node:assert/strict";
import { connect, type DanubeEvent } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker({ generation: "0.19", brokers: 3 });
const warnings: string[] = [];
const onEvent = (event: DanubeEvent) => void (event.type === "warning" && warnings.push(event.code));

// A running producer restores a deleted topic with its partitions and subscriptions.
{
  const topic = "/default/orders";
  const danube = connect({ brokers: broker.urls, onEvent });
  const admin = connectAdmin(broker.adminUrl);
  const { send } = await danube.createProducer({ topic, partitions: 2, subscriptions: [{ name: "billing" }] });
  await admin.topics.delete(topic);
  await send("a");
  await send("b");
  deepEqual(warnings.splice(0), ["TOPIC_MISSING"]);

  const received: string[] = [];
  const billing = await danube.subscribe({ topic, subscription: "billing" });
  await billing.run(({ text }) => received.push(text()), { limit: 2 });
  deepEqual(received.sort(), ["a", "b"]);
  await danube.close();
  await admin.close();
}

// An interceptor that throws after a successful call causes a warning, and no retry.
{
  const topic = "/default/clicks";
  const danube = connect({
    brokers: broker.urls,
    onEvent,
    interceptors: [
      (next) => async (request) => {
        const response = await next(request);
        if (request.method.name === "SendMessage") {
          throw new Error("the audit log is full");
        }
        return response;
      },
    ],
  });
  const { send } = await danube.createProducer({ topic, dispatch: "reliable", subscriptions: [{ name: "audit" }] });
  await send("click");
  equal(broker.messages(topic).length, 1);
  deepEqual(warnings.splice(0), ["INTERCEPTOR_FAILED"]);
  await danube.close();
}

await broker.close();
