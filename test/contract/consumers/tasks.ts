import { take, textsOf } from "../../support/collect.ts";
import { codeOf, equal } from "../assert.ts";
import type { Case } from "../fixture.ts";
import { reliableTopic } from "./reliable-topic.ts";

const create = { dispatch: "reliable" } as const;

export const taskCases: Case[] = [
  {
    name: "matches each reply to its request",
    async run({ connect, topic }) {
      const service = await connect().subscribe({ topic: topic(), subscription: "service", create });
      void service.run(({ json, reply }) => reply({ twice: 2 * json<{ n: number }>().n }), { retries: 0 });
      const { request } = await connect().createRequester({ topic: topic(), replyTopic: topic("answers") });
      const replies = await Promise.all([1, 2, 3].map((n) => request({ n })));
      equal(
        replies.map(({ json }) => json()),
        [{ twice: 2 }, { twice: 4 }, { twice: 6 }],
      );
      equal(await request("no JSON").catch(({ code }) => code), "HANDLER_FAILED");
    },
  },
  {
    name: "skips a message whose TTL has expired",
    async run({ connect, topic }) {
      const danube = connect();
      const jobs = await danube.subscribe({ topic: topic(), subscription: "workers", create });
      const { send } = await danube.createProducer({ topic: topic() });
      await send("stale", { ttlMs: 1 });
      await send("fresh", { ttlMs: 60_000 });
      do {
        await new Promise((resolve) => setTimeout(resolve, 20));
      } while (jobs.status().received === 0);
      await new Promise((resolve) => setTimeout(resolve, 20));
      equal(textsOf(await take(jobs, 1)), ["fresh"]);
    },
  },
  {
    name: "a redelivered message carries the checkpoint saved by the previous consumer",
    async run(context) {
      const { subscribe, send } = await reliableTopic(context, "checkpoint");
      const first = await subscribe("exclusive");
      await send("job");
      const failing = first.run(
        (_, { checkpoint }) => checkpoint({ step: 3 }).then(() => Promise.reject(new Error("later"))),
        { retries: 0 },
      );
      equal(await codeOf(failing), "HANDLER_FAILED");
      await first.close();
      const [redelivered] = await take(await subscribe("exclusive"), 1);
      equal([redelivered?.checkpoint?.json(), context.untraced(redelivered?.attributes)], [{ step: 3 }, {}]);
    },
  },
  {
    name: "canceling a task aborts its handler's signal",
    async run({ connect, topic }) {
      const jobs = await connect().subscribe({ topic: topic(), subscription: "workers", create });
      const danube = connect();
      await (await danube.createProducer({ topic: topic() })).send("job", { task: "report" });
      const result = await jobs.run(
        (_, { signal }) =>
          Promise.all([
            new Promise((resolve) => signal.addEventListener("abort", resolve)),
            danube.cancel({ topics: [topic()], task: "report" }),
          ]),
        { limit: 1 },
      );
      equal(result, { handled: 0, failed: 0, reason: "limit" });
    },
  },
];
