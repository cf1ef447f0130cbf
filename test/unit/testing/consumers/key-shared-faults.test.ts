import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { brokerMs, publisher, sleep, subscriber, useBroker } from "./fixture.ts";

useBroker({ times: 10, faults: ["key-shared-name-expires", "key-shared-loses-messages"] });

/** Delivers the message "open" to a consumer, which then stays disconnected for 5 s. */
async function setUpAfterDisconnect() {
  const { topic, sendOne } = await publisher();
  const join = async (name: string) => (await subscriber({ topic, name, type: Type.KeyShared })).receive();
  const first = await join("first");
  await sendOne("open", { key: "a" });
  await first.count(1);
  first.leave();
  await sleep(brokerMs(5_000));
  return { join, sendOne };
}

test("key-shared-loses-messages: the next consumer does not receive the unacknowledged message", async () => {
  const { join, sendOne } = await setUpAfterDisconnect();
  const next = await join("next");
  await sendOne("new", { key: "b" });
  await next.count(1);
  await sleep(brokerMs(2_000));
  expect(next.texts()).toEqual(["new"]);
});

test("key-shared-name-expires: a consumer that rejoins under the same name receives nothing", async () => {
  const { join, sendOne } = await setUpAfterDisconnect();
  const rejoined = await join("first");
  await sendOne("new", { key: "b" });
  await sleep(brokerMs(2_000));
  expect(rejoined.texts()).toEqual([]);
});
