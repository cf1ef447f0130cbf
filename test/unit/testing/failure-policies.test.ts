import { expect, onTestFinished, test } from "vitest";
import { connectAdmin, type FailurePolicy } from "../../../src/entries/admin.ts";
import { connect } from "../../../src/entries/main.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";

const topic = "/default/orders";

/** Sets the failure policy, subscribes a consumer that never acknowledges, and publishes one message. */
async function start(
  policy: Partial<FailurePolicy>,
  options: BrokerOptions = {},
  prepare: (broker: EmbeddedBroker) => unknown = () => {},
) {
  const broker = await startBroker(options);
  await prepare(broker);
  const admin = connectAdmin(broker.adminUrl);
  const danube = connect({ brokers: broker.urls, onEvent() {} });
  onTestFinished(async () => {
    await danube.close({ timeoutMs: 0 });
    await admin.close();
    await broker.close();
  });
  await broker.createTopic(topic);
  await admin.subscriptions.setFailurePolicy(topic, "s", policy);
  await danube.subscribe({ topic, subscription: "s", ack: "manual" });
  await broker.publish(topic, "poison");
  return { broker, admin };
}

test('the "drop" policy discards a poison message', async () => {
  const policy = { ackTimeoutMs: 20, maxRedeliveryCount: 1, baseRedeliveryDelayMs: 0, poisonPolicy: "drop" } as const;
  const { broker } = await start(policy, { redeliveryMs: 600 });
  await broker.acknowledged(topic, "s");
});

test("does not dead-letter a message while the dead-letter topic is non-reliable", async () => {
  const letters = "/default/letters";
  const policy = {
    ackTimeoutMs: 20,
    maxRedeliveryCount: 0,
    poisonPolicy: "dead-letter",
    deadLetterTopic: letters,
  } as const;
  const { broker, admin } = await start(policy, { redeliveryMs: 600 }, (broker) =>
    broker.createTopic(letters, { dispatch: "non-reliable" }),
  );
  await expect(broker.acknowledged(topic, "s", 200)).rejects.toMatchObject({ code: "TIMEOUT" });
  await admin.topics.delete(letters);
  await broker.acknowledged(topic, "s");
  expect(broker.messages(letters).map(({ text, attributes }) => [text, attributes["x-delivery-attempt"]])).toEqual([
    ["poison", "1"],
  ]);
});
