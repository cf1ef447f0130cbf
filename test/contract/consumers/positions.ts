import { collect, numberedTexts, take, textsOf } from "../../support/collect.ts";
import { sleep } from "../../support/sleep.ts";
import { equal } from "../assert.ts";
import type { Case } from "../fixture.ts";
import { reliableTopic } from "./reliable-topic.ts";

export const positionCases: Case[] = [
  {
    name: 'from: "beginning" replays each partition in order for a new subscription',
    async run({ connect, topic }) {
      const { send } = await connect().createProducer({
        topic: topic(),
        partitions: 2,
        create: { intent: "audit_log" },
      });
      await Promise.all(numberedTexts(30).map((text) => send(text)));
      const options = { topic: topic(), subscription: "late", type: "exclusive", from: "beginning" } as const;
      const first = await connect().subscribe(options);
      const before = await take(first, 5);
      await first.close();
      const all = [...before, ...(await take(await connect().subscribe(options), 25))];
      for (const partition of [0, 1]) {
        equal(
          all.filter((message) => message.partition === partition).map(({ offset }) => offset),
          [...Array(15).keys()],
        );
      }
    },
  },
  {
    name: "starts a subscription at a timestamp or an offset",
    async run(context) {
      const { sendAll } = await reliableTopic(context, "from");
      await sendAll(["a", "b"]);
      await sleep(20);
      const time = new Date();
      await sendAll(["c", "d"]);
      const danube = context.connect();
      for (const [subscription, from] of [
        ["time", time],
        ["offset", 2],
      ] as const) {
        equal(textsOf(await take(await danube.subscribe({ topic: context.topic("from"), subscription, from }), 2)), [
          "c",
          "d",
        ]);
      }
    },
  },
  {
    name: "two consumers that subscribe concurrently from the beginning miss no messages",
    async run(context) {
      const { sendAll } = await reliableTopic(context, "replicas");
      await sendAll(numberedTexts(30));
      const options = { topic: context.topic("replicas"), subscription: "late", from: "beginning" } as const;
      const collector = collect(await Promise.all([0, 1].map(() => context.connect().subscribe(options))));
      while (new Set(collector.texts().flat()).size < 30) {
        await collector.until(collector.texts().flat().length + 1);
      }
      equal([...new Set(collector.texts().flat())].sort(), numberedTexts(30).sort());
    },
  },
];
