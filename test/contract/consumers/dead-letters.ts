import { type StreamMessage, ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { numberedTexts, take, textsOf } from "../../support/collect.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { equal } from "../assert.ts";
import type { Case } from "../fixture.ts";

export const deadLetterCases: Case[] = [
  {
    name: "retains dead-lettered messages until they are consumed",
    async run({ connect, topic, subscription, untraced }) {
      const [orders, dead] = [topic("orders"), topic("dead")];
      const { send } = await connect().createProducer({ topic: orders, dispatch: "reliable" });
      const texts = numberedTexts(6);
      for (const part of [texts.slice(0, 3), texts.slice(3)]) {
        const process = connect();
        const consumer = await process.subscribe({
          topic: orders,
          subscription: subscription("billing"),
          type: "exclusive",
          deadLetter: dead,
        });
        for (const text of part) {
          await send(text, { key: text, attributes: { text } });
        }
        const { failed } = await consumer.run(() => Promise.reject("poison"), { limit: part.length, retries: 0 });
        equal(failed, 3);
        await process.close();
      }
      const letters = await take(
        await connect().subscribe({ topic: dead, subscription: "dead-letters" }),
        texts.length,
      );
      equal(textsOf(letters).sort(), texts);
      for (const { text, key, deadLetter } of letters) {
        equal(key, text());
        equal(untraced(deadLetter?.attributes), { text: text() });
        equal([deadLetter?.topic, deadLetter?.offset, deadLetter?.reason], [orders, texts.indexOf(text()), "poison"]);
      }
      // The failed messages were acknowledged, so the next consumer receives only new messages.
      const next = await connect().subscribe({
        topic: orders,
        subscription: subscription("billing"),
        type: "exclusive",
      });
      await send("good");
      equal(textsOf(await take(next, 1)), ["good"]);
    },
  },
  {
    name: "a message keeps its ID when the broker replays its own dead letter, and then the client's",
    needsAdmin: true,
    knowsBrokers: true,
    async run(context) {
      const [topic, subscription] = [context.topic("jobs"), context.subscription()];
      const deadLetterTopic = `${topic}-dlq`;
      const danube = context.connect();
      const { send } = await danube.createProducer({ topic, create: { intent: "task_queue" } });
      const policy = { maxRedeliveryCount: 0, poisonPolicy: "dead-letter", deadLetterTopic } as const;
      await context.admin().subscriptions.setFailurePolicy(topic, subscription, policy);
      const letters = await danube.subscribe({
        topic: deadLetterTopic,
        subscription,
        create: { dispatch: "reliable" },
      });
      const other = await subscriber({
        topic,
        subscription,
        type: Type.Shared,
        over: await context.connectToOwner(topic),
      });
      const stream = other.receive();
      const { id } = await send("job", { key: "k" });
      await other.nack((await stream.count(1))[0] as StreamMessage);
      const [letter] = await take(letters, 1);
      equal(
        [letter?.deadLetter?.id, letter?.key, letter?.attributes["x-poison-policy"]],
        [id, undefined, "dead_letter"],
      );
      await other.close();

      // Only the owner of the dead-letter topic replays it.
      const [[owner] = []] = await context.findOwners([deadLetterTopic]);
      const jobs = await danube.subscribe({ topic, subscription });
      const ids: string[] = [];
      for (const startOffset of [0n, 1n]) {
        await context.plainAdmin(owner).replayDlq({ topic, subscription, startOffset });
        await jobs.run((message) => Promise.reject(ids.push(message.id)), { limit: 1, retries: 0 });
      }
      equal([ids, jobs.status().deadLettered], [[id, id], 2]);
    },
  },
];
