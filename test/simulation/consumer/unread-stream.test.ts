import type { Interceptor } from "@connectrpc/connect";
import { expect } from "vitest";
import { scenario } from "../harness/scenario.ts";

// The broker accepts ReceiveMessages, but its response is lost.
scenario("redelivers the messages of a lost stream before newer messages", async (sim) => {
  const cluster = await sim.startCluster();
  const app = sim.spawn();
  const topic = "/default/unread-stream";
  await cluster.createTopic(topic);
  let streams = 0;
  const loseResponse: Interceptor = (next) => async (request) => {
    const response = await next(request);
    if (request.method.name === "ReceiveMessages" && ++streams === 1) {
      app.link.drop();
      await cluster.publish(topic, "0");
      await cluster.publish(topic, "1");
      return new Promise(() => {});
    }
    return response;
  };
  const danube = app.connect({ interceptors: [loseResponse] });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  await cluster.publish(topic, "2");
  const texts: string[] = [];
  for await (const message of subscription.messages({ limit: 3, forMs: 5_000 })) {
    texts.push(message.text());
  }
  expect(texts).toEqual(["0", "1", "2"]);
});
