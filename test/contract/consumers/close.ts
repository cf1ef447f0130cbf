import { numberedTexts, take, textsOf } from "../../support/collect.ts";
import { sleep } from "../../support/sleep.ts";
import { equal, ok } from "../assert.ts";
import type { Case } from "../fixture.ts";

/** What a closed or stopped consumer leaves to the others. */
export const closeCases: Case[] = [
  {
    name: "an exclusive subscription accepts another name after a close, and repeats nothing",
    async run({ connect, topic, subscription }) {
      const options = { topic: topic(), subscription: subscription(), type: "exclusive" } as const;
      const { send } = await connect().createProducer({ topic: topic(), dispatch: "reliable" });
      const old = await connect().subscribe({ ...options, name: "old" });
      for (const text of numberedTexts(6)) {
        await send(text);
      }
      equal(textsOf(await take(old, 3)), numberedTexts(3));
      await old.close();
      const next = await connect().subscribe({ ...options, name: "next" });
      equal(textsOf(await take(next, 3)), numberedTexts(3, 3));
      equal(next.status().duplicates, 0);
    },
  },
  {
    name: "a displaced replica that closes leaves the active one's consumer in place",
    async run({ connect, topic, subscription }) {
      const options = { topic: topic(), subscription: subscription(), type: "exclusive" } as const;
      const { send } = await connect().createProducer({ topic: topic(), dispatch: "reliable" });
      const displaced = await connect().subscribe(options);
      const active = await connect().subscribe(options);
      for (let i = 0; displaced.status().ready; i++) {
        ok(i < 400, "the first replica to stand by");
        await sleep(50);
      }
      await displaced.close();
      await send("after");
      equal(textsOf(await take(active, 1)), ["after"]);
    },
  },
  {
    name: "key-shared, non-reliable: the successor of a closed consumer receives every key",
    async run({ connect, topic, subscription }) {
      const options = { topic: topic(), subscription: subscription(), type: "key-shared" } as const;
      const { send } = await connect().createProducer({ topic: topic(), dispatch: "non-reliable" });
      await (await connect().subscribe(options)).close();
      const next = await connect().subscribe(options);
      for (const key of numberedTexts(12)) {
        await send(key, { key });
        equal(textsOf(await take(next, 1)), [key]);
      }
    },
  },
  ...(["stop", "close"] as const).map(
    (method): Case => ({
      name: `key-shared, reliable: a replica handles the remaining messages once after ${method}()`,
      async run({ connect, topic, subscription }) {
        const options = { topic: topic(), subscription: subscription(), type: "key-shared" } as const;
        const { send } = await connect().createProducer({ topic: topic(), dispatch: "reliable" });
        const leaving = await connect().subscribe(options);
        const texts = numberedTexts(8);
        for (const [i, text] of texts.entries()) {
          await send(text, { key: `key-${i % 4}` });
        }
        const handled = textsOf(await take(leaving, 1));
        const staying = await connect().subscribe(options);
        await leaving[method]();
        handled.push(...textsOf(await take(staying, 7)));
        equal(handled.toSorted(), texts);
      },
    }),
  ),
  ...(["reliable", "non-reliable"] as const).map(
    (dispatch): Case => ({
      name: `stop() releases the first message of a topic only if it is reliable (${dispatch})`,
      async run({ connect, topic, subscription }) {
        const options = { topic: topic(), subscription: subscription() };
        const { send } = await connect().createProducer({ topic: topic(), dispatch });
        const stopped = await connect().subscribe(options);
        stopped.stop();
        await send("first");
        const other = await connect().subscribe(options);
        if (dispatch === "reliable") {
          equal(textsOf(await take(other, 1)), ["first"]);
        } else {
          await sleep(1_000);
          // The stop applies to this read.
          await stopped.run(() => {});
          equal(textsOf(await take(stopped, 1)), ["first"]);
        }
      },
    }),
  ),
];
