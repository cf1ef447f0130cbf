import { numberedTexts } from "../../support/collect.ts";
import { sleep } from "../../support/sleep.ts";
import { equal, eventually } from "../assert.ts";
import type { Case } from "../fixture.ts";
import { move } from "./moves.ts";
import { reliableTopic } from "./reliable-topic.ts";

/** Longer than the interval at which brokers look for messages to deliver. */
const quietMs = 700;

/** The limit on a subscription's unacknowledged messages. */
export const windowCases: Case[] = [
  ...(["exclusive", "shared", "key-shared"] as const).map(
    (type): Case => ({
      name: `the window of a subscription of type ${type} is 10, and a change applies immediately`,
      needsAdmin: true,
      async run(context) {
        const [topic, subscription] = [context.topic("window"), context.subscription()];
        const danube = context.connect();
        const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
        const consumer = await danube.subscribe({ topic, subscription, type });
        async function expectReceived(count: number): Promise<void> {
          await eventually(async () => consumer.status().received, count, "the messages received");
          await sleep(quietMs);
          equal(consumer.status().received, count);
        }
        for (const text of numberedTexts(30)) {
          await send(text, { key: text });
        }
        await expectReceived(10);
        const { subscriptions } = context.admin();
        await subscriptions.setWindow(topic, subscription, 20);
        await expectReceived(20);
        // A smaller window takes nothing back.
        await subscriptions.setWindow(topic, subscription, 15);
        await consumer.run(() => {}, { limit: 7 });
        await expectReceived(22);
      },
    }),
  ),
  {
    name: "the window survives a move, and is deleted with its subscription",
    needsAdmin: true,
    async run(context) {
      const [topic, subscription] = [context.topic("kept"), context.subscription("kept")];
      const { subscribe, sendAll } = await reliableTopic(context, "kept");
      const { subscriptions } = context.admin();
      await (await subscribe("shared")).close();
      await subscriptions.setWindow(topic, subscription, 20);
      await move(context, topic);
      const consumer = await subscribe("shared");
      await sendAll(numberedTexts(30));
      await eventually(async () => consumer.status().received, 20, "the messages received");
      await consumer.close();
      await subscriptions.unsubscribe(topic, subscription);
      await eventually(() => subscriptions.window(topic, subscription), undefined, "the window");
    },
  },
  {
    name: "replicas enlarge the window for their concurrency",
    needsAdmin: true,
    async run(context) {
      const { subscribe, sendAll } = await reliableTopic(context, "slots");
      const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
      let started = 0;
      async function handle(): Promise<void> {
        started++;
        await finished;
      }
      const replicas = [await subscribe("shared"), await subscribe("shared")];
      const runs = replicas.map(({ run }) => run(handle, { concurrency: 20, order: "none" }));
      await sendAll(numberedTexts(50));
      await eventually(async () => started, 40, "the running handlers").finally(finish);
      await Promise.all([...replicas.map(({ close }) => close()), ...runs]);
    },
  },
];
