import { numberedTexts, take, textsOf } from "../../support/collect.ts";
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
];
