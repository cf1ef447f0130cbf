import { reliable } from "@danube-messaging/client";
import { rotationFromZero } from "../support/predictable-sends.ts";
import { codeOf, equal, ok } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { recordWarnings, textsOf } from "./support.ts";

/** Reliable and non-reliable topics. */
export const dispatchCases: Case[] = [
  {
    name: "publishes a message with the default producer options",
    async run({ connect, topic, read, untraced }) {
      const { send, dispatch, partitions, name } = await connect().createProducer({ topic: topic() });
      equal([dispatch, partitions, name], ["non-reliable", 0, "danube-js"]);
      const reader = await read(topic());
      const id = await send("Hello Danube");
      ok(!("partition" in id), "no partition in the id");
      const [message] = await reader.take(1);
      equal([message?.text, message?.producer, message?.key], ["Hello Danube", "danube-js", undefined]);
      equal(Object.keys(untraced(message?.attributes) ?? {}), ["x-deduplication-id"]);
    },
  },
  {
    name: "a reliable topic does not merge 20 identical messages",
    async run({ connect, topic, read }) {
      const { send } = await connect().createProducer({ topic: topic(), dispatch: "reliable" });
      const reader = await read(topic());
      const blob = crypto.getRandomValues(new Uint8Array(1_024));
      for (let i = 0; i < 20; i++) {
        await send(blob);
      }
      const messages = await reader.take(20);
      ok(
        messages.every(({ payload }) => payload.length === blob.length && payload.every((byte, i) => byte === blob[i])),
        "every payload unchanged",
      );
      equal(new Set(messages.map(({ offset }) => offset)).size, 20, "offsets");
    },
  },
  {
    name: "every subscription receives every message, with or without partitions",
    async run({ connect, topic, read, readPartitions }) {
      const danube = connect();
      const subscriptions = ["one", "two", "three"];
      const plainProducer = await danube.createProducer({ topic: topic("plain") });
      const partitioned = await danube.createProducer({
        topic: topic("parts"),
        partitions: 3,
        route: rotationFromZero(),
      });
      const readers = await Promise.all(subscriptions.map((name) => read(topic("plain"), name)));
      const partitionReaders = await Promise.all(subscriptions.map((name) => readPartitions(topic("parts"), 3, name)));
      const texts = Array.from({ length: 45 }, (_, i) => `message ${i}`);
      for (const text of texts) {
        await Promise.all([plainProducer.send(text), partitioned.send(text)]);
      }
      for (const reader of readers) {
        equal(textsOf(await reader.take(45)), texts);
      }
      for (const parts of partitionReaders) {
        const received = await Promise.all(parts.map((reader) => reader.take(15)));
        equal(
          received.map((messages) => textsOf(messages)),
          [0, 1, 2].map((i) => texts.filter((_, n) => n % 3 === i)),
        );
      }
    },
  },
  {
    name: "rejects a dispatch mode that differs from the topic's mode with DISPATCH_MISMATCH",
    async run({ connect, topic }) {
      const danube = connect();
      for (const [dispatch, other] of [
        ["reliable", "non-reliable"],
        ["non-reliable", "reliable"],
        ["non-reliable", reliable()],
      ] as const) {
        const name = topic(`${dispatch}-${typeof other}`);
        equal((await danube.createProducer({ topic: name, dispatch })).dispatch, dispatch);
        equal((await danube.createProducer({ topic: name, name: "adopts" })).dispatch, dispatch);
        // Also with a client that has not cached the topic.
        const { send, dispatch: adopted } = await connect().createProducer({ topic: name, name: "adopts too" });
        equal(adopted, dispatch);
        await send("x");
        const mismatched = danube.createProducer({ topic: name, name: "differs", dispatch: other });
        equal(await codeOf(mismatched), "DISPATCH_MISMATCH");
        await send("still here");
      }
    },
  },
  {
    name: "a reliable topic accepts producers with different reliable() options",
    async run({ connect, topic, read }) {
      const danube = connect();
      const first = { segmentSizeMb: 5, retention: "until-expired", retentionSeconds: 3_600 } as const;
      const { send, dispatch } = await danube.createProducer({ topic: topic(), dispatch: reliable(first) });
      equal(dispatch, "reliable");
      const reader = await read(topic());
      await send("x");
      for (const [i, dispatch] of [
        reliable(first),
        reliable({ retentionSeconds: 60 }),
        "reliable" as const,
      ].entries()) {
        const producer = await danube.createProducer({ topic: topic(), name: `producer ${i}`, dispatch });
        equal(producer.dispatch, "reliable");
        await producer.send(String(i));
      }
      equal(textsOf(await reader.take(4)), ["x", "0", "1", "2"]);
    },
  },
  {
    name: "a retention gives messages a deadline, without a warning",
    async run({ connect, topic, read }) {
      const warnings: string[] = [];
      const danube = connect({ onEvent: recordWarnings(warnings) });
      const dispatch = reliable({ segmentSizeMb: 5, retention: "until-expired", retentionSeconds: 3_600 });
      const { send } = await danube.createProducer({ topic: topic(), dispatch });
      const reader = await read(topic());
      await send("Hello Danube");
      const [message] = await reader.take(1);
      const remainingMs = Number(message?.attributes["x-danube-deadline-ms"]) - Date.now();
      ok(remainingMs > 3_500_000 && remainingMs <= 3_600_000, "a deadline in an hour");
      equal(warnings, []);
    },
  },
];
