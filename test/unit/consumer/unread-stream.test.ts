import { type AddressInfo, createServer, connect as dial, type Socket } from "node:net";
import type { Interceptor } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

/** A TCP proxy to a broker. `forget` makes the existing connections silently drop all data and close events. */
async function wayTo(url: string) {
  const sockets = new Set<Socket>();
  const forgotten = new Set<Socket>();
  const server = createServer((client) => {
    const broker = dial(Number(new URL(url).port), "127.0.0.1");
    for (const [from, to] of [
      [client, broker],
      [broker, client],
    ] as const) {
      sockets.add(from);
      from.on("error", () => {});
      from.on("data", (chunk) => forgotten.has(from) || to.write(chunk));
      from.on("close", () => forgotten.has(from) || to.destroy());
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    forget: () => sockets.forEach((socket) => void forgotten.add(socket)),
    async [Symbol.asyncDispose]() {
      server.close();
      sockets.forEach((socket) => void socket.destroy());
    },
  };
}

// The broker accepts ReceiveMessages, but its response is lost. When the same consumer opens another stream, the broker
// redelivers the messages of the lost stream only after the 30 s ack timeout, so later messages could overtake them.
test("redelivers the messages of a lost stream before newer messages", async () => {
  await using broker = await startBroker();
  await using way = await wayTo(broker.urls[0] as string);
  const topic = "/default/unread-stream";
  await broker.createTopic(topic);
  let streams = 0;
  const forgetful: Interceptor = (next) => async (request) => {
    const answer = await next(request);
    // The permission check comes first, but it fails and is not counted.
    if (request.method.name === "ReceiveMessages" && ++streams === 1) {
      way.forget();
      await broker.publish(topic, "0");
      await broker.publish(topic, "1");
      return new Promise(() => {});
    }
    return answer;
  };
  await using danube = connect({
    brokers: way.url,
    mapBrokerUrl: () => way.url,
    attemptTimeoutMs: 300,
    interceptors: [forgetful],
    onEvent() {},
  });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  await broker.publish(topic, "2");
  const texts: string[] = [];
  for await (const message of subscription.messages({ limit: 3, forMs: 5_000 })) {
    texts.push(message.text());
  }
  expect(texts).toEqual(["0", "1", "2"]);
});
