import { expect } from "vitest";
import { ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario('with resend: "never", the send after an unknown outcome goes to the new owner', async (sim) => {
  const { cluster, danube } = await setUp(sim, { brokers: 3 });
  const { send } = await danube.createProducer({ topic, resend: "never" });
  await send("before");
  const oldOwner = ownerOf(cluster, topic);
  // Like a proxy in front of a dead broker: the connection stays open, and the error says nothing about the move.
  cluster.fault({ rpc: "SendMessage", broker: oldOwner, code: 14, times: 100 });
  await cluster.moveTopic(topic, (oldOwner + 1) % 3);

  await expect(send("unknown")).rejects.toMatchObject({ outcome: "unknown" });
  await send("after");
  expect(cluster.calls("SendMessage", oldOwner)).toBe(2);
  expect(cluster.messages(topic).map(({ text }) => text)).toEqual(["before", "after"]);
});
