import { type AddressInfo, createServer, connect as dial, type Socket } from "node:net";
import type { Interceptor } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

/** The way to a broker. What there is of connections can be forgotten: nothing passes any more, and nobody is told, not even of their end. */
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

// The broker has accepted ReceiveMessages, and its answer does not arrive. What it sends on that stream it does not send again when the same consumer
// opens another one, until it has waited 30 s for an acknowledgement: the messages after it came first.
test("what a broker has sent on a stream that nobody reads comes at once, and first", async () => {
  await using broker = await startBroker();
  await using way = await wayTo(broker.urls[0] as string);
  const topic = "/default/unread-stream";
  await broker.createTopic(topic);
  let streams = 0;
  const forgetful: Interceptor = (next) => async (request) => {
    const answer = await next(request);
    // The first one asks whether the client may read streams, and fails.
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
