import type { DanubeError, DanubeEvent, DanubeStatus } from "@danube-messaging/client";
import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case } from "./fixture.ts";

/** Flushing, closing, backpressure and status. */
export const lifecycleCases: Case[] = [
  {
    name: "flush() waits for pending sends",
    async run({ connect, topic }) {
      const { send, flush } = await connect().createProducer({ topic: topic() });
      await flush();
      let settled = 0;
      for (let i = 0; i < 20; i++) {
        void send(String(i)).then(() => settled++);
      }
      await flush();
      equal(settled, 20);
    },
  },
  {
    name: "producer.close() drains pending sends and rejects new ones with CLOSED",
    async run({ connect, topic, read }) {
      const name = topic();
      const { send, close } = await connect().createProducer({ topic: name, dispatch: "reliable" });
      const reader = await read(name);
      const sends = ["1", "2", "3"].map((text) => send(text));
      const closing = close();
      equal(await codeOf(send("late")), "CLOSED");
      await closing;
      await close();
      await Promise.all(sends);
      equal(
        (await reader.take(3)).map(({ text }) => text),
        ["1", "2", "3"],
      );
    },
  },
  {
    name: "client.close() closes all producers and rejects later calls with CLOSED",
    async run({ connect, topic }) {
      const danube = connect();
      const { send } = await danube.createProducer({ topic: topic() });
      const sent = send("x");
      await Promise.all([danube.close(), danube.close()]);
      await sent;
      equal(await codeOf(send("y")), "CLOSED");
      equal(await codeOf(danube.createProducer({ topic: topic("other") })), "CLOSED");
      equal(await codeOf(danube.ready()), "CLOSED");
      equal(danube.status().connections, []);
    },
  },
  {
    name: "client.close() rejects a pending createProducer() with CLOSED",
    async run({ refusing: [unreachable], connect, topic }) {
      const danube = connect({ brokers: unreachable });
      const creating = codeOf(danube.createProducer({ topic: topic() }));
      await danube.close();
      equal(await creating, "CLOSED");
    },
  },
  {
    name: '"await using" closes the producer and the client',
    async run({ connect, topic, read }) {
      const name = topic();
      await connect().createProducer({ topic: name, dispatch: "reliable" });
      const reader = await read(name);
      {
        await using danube = connect();
        await using producer = await danube.createProducer({ topic: name });
        void producer.send("left to the end");
      }
      equal((await reader.take(1))[0]?.text, "left to the end");
    },
  },
  {
    name: "send() rejects with QUEUE_FULL when maxQueuedMessages is exceeded",
    async run({ connect, topic }) {
      const producer = await connect().createProducer({ topic: topic(), maxQueuedMessages: 4 });
      const sends = Array.from({ length: 6 }, (_, i) => codeOf(producer.send(String(i))).catch(() => "sent"));
      equal(await Promise.all(sends), ["sent", "sent", "sent", "sent", "QUEUE_FULL", "QUEUE_FULL"]);
      let failed = 0;
      for (let i = 0; i < 40; i++) {
        await producer.ready();
        producer.send(String(i)).catch(() => failed++);
      }
      await producer.flush();
      equal(failed, 0, "sends that failed");
    },
  },
  {
    name: "writable() publishes a piped stream and leaves the producer open",
    async run({ connect, topic, read }) {
      const name = topic();
      const producer = await connect().createProducer({ topic: name, dispatch: "reliable", maxQueuedMessages: 4 });
      const reader = await read(name);
      const texts = Array.from({ length: 50 }, (_, i) => `line ${i}`);
      const source = new ReadableStream<string>({
        start(controller) {
          for (const text of texts) {
            controller.enqueue(text);
          }
          controller.close();
        },
      });
      const attributes = (text: string) => ({ from: "a stream", last: text.slice(-1) });
      await source.pipeTo(producer.writable<string>({ attributes }));
      const messages = await reader.take(50);
      equal(
        messages.map(({ text }) => text),
        texts,
      );
      for (const { text, attributes: actual } of messages) {
        equal([actual["from"], actual["last"]], Object.values(attributes(text)));
      }
      await producer.send("still open");
    },
  },
  {
    name: "writable() errors the stream when a send fails",
    async run({ connect, topic }) {
      const producer = await connect().createProducer({ topic: topic() });
      const writer = producer.writable().getWriter();
      void writer.write(new Uint8Array(5_000_000)).catch(() => {});
      equal(await codeOf(writer.closed), "MESSAGE_TOO_LARGE");
      const last = producer.writable().getWriter();
      last.closed.catch(() => {});
      void last.write(new Uint8Array(5_000_000)).catch(() => {});
      equal(await codeOf(last.close()), "MESSAGE_TOO_LARGE");
      await producer.send("still open");
    },
  },
  {
    name: "status() reports counters, producers, topic owners, connections and events",
    async run({ connect, topic }) {
      const name = topic();
      const events: string[] = [];
      const danube = connect({ onEvent: ({ type }) => events.push(type) });
      const producer = await danube.createProducer({ topic: name, name: "watched" });
      await producer.send("x");
      const status = danube.status();
      equal(status.counters.messagesAcknowledged, 1);
      equal(status.stalls, []);
      equal(status.producers, [
        {
          topic: name,
          name: "watched",
          queuedMessages: 0,
          queuedBytes: 0,
          acknowledged: 1,
          failed: 0,
          recovering: [],
        },
      ]);
      equal(
        status.owners.map((owner) => owner.topic),
        [name],
      );
      ok(
        status.connections.some(({ url }) => url === status.owners[0]?.url),
        "a connection to the owner",
      );
      ok(events.includes("connected") && events.includes("owner-found"), `events, got ${events}`);
      equal(
        status.events.map(({ type }) => type),
        events,
      );
      await producer.close();
      equal(danube.status().counters.messagesAcknowledged, 1, "after close");
      equal(danube.status().producers, []);
    },
  },
  {
    name: "message IDs, status, events and errors are JSON-serializable",
    async run({ connect, topic }) {
      const events: DanubeEvent[] = [];
      const danube = connect({ onEvent: (event) => events.push(event) });
      const { send } = await danube.createProducer({ topic: topic(), partitions: 1, name: "p" });
      const id = await send("x");
      const { session } = id;
      const expected = { id: `${session}-1`, topic: topic(), partition: 0, producer: "p", session, sequence: 1 };
      equal(jsonRoundTrip({ ...id }), expected);
      const { counters, producers } = jsonRoundTrip<DanubeStatus>(danube.status());
      equal([counters.messagesAcknowledged, producers[0]?.acknowledged], [1, 1]);
      equal(jsonRoundTrip<unknown[]>(events).length, events.length);
      const error = await rejection(send("x", { signal: AbortSignal.abort(new Error("enough")) }));
      const { code, message, outcome, cause } = jsonRoundTrip<DanubeError>(error);
      equal([code, message, outcome], ["CANCELED", error.message, "not-sent"]);
      equal(cause as object, { name: "Error" });
    },
  },
];

function jsonRoundTrip<T = unknown>(value: unknown): T {
  return JSON.parse(JSON.stringify(value)) as T;
}
