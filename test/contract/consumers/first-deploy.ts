import { sleep } from "../../support/sleep.ts";
import { equal } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";

async function deploy(context: CaseContext, label: string, partitions: number | undefined): Promise<void> {
  const topic = context.topic(label);
  const sent: string[] = [];
  await Promise.all(
    [0, 0, 300].map(async (startMs, replica) => {
      const danube = context.connect();
      await danube.ready();
      await sleep(startMs);
      const { send } = await danube.createProducer({ topic, partitions, subscriptions: [{ name: "billing" }] });
      for (const text of [0, 1, 2].map((i) => `${replica}-${i}`)) {
        await send(text);
        sent.push(text);
      }
    }),
  );

  const danube = context.connect();
  const missing = new Set(sent);
  const billing = await danube.subscribe({ topic, subscription: "billing" });
  const running = billing.run((message) => void missing.delete(message.text()));
  // A broker may hold a backlog until the next publish.
  const { send } = await danube.createProducer({ topic });
  for (let i = 0; i < 100 && missing.size > 0; i++) {
    await send("wake");
    await sleep(100);
  }
  await billing.close();
  await running;
  equal([...missing], [], `the lost messages of ${topic}`);
}

export const firstDeployCases: Case[] = [
  {
    name: "replicas that create a topic concurrently lose no message",
    knowsBrokers: true,
    async run(context) {
      await deploy(context, "plain", undefined);
      await deploy(context, "split", 3);
    },
  },
];
