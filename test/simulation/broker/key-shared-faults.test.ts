import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { type GrpcFixture, withBroker } from "./grpc-fixture.ts";

const faults = ["key-shared-name-expires", "key-shared-loses-messages"] as const;

/** Delivers the message "open" to a consumer, which then stays disconnected for 5 s. */
async function setUpAfterDisconnect({ publisher, subscriber, sleep }: GrpcFixture) {
  const { topic, sendOne } = await publisher();
  const join = async (name: string) => (await subscriber({ topic, name, type: Type.KeyShared })).receive();
  const first = await join("first");
  await sendOne("open", { key: "a" });
  await first.count(1);
  first.leave();
  await sleep(5_000);
  return { join, sendOne };
}

test("key-shared-loses-messages: the next consumer does not receive the unacknowledged message", () =>
  withBroker(faults, async (fixture) => {
    const { join, sendOne } = await setUpAfterDisconnect(fixture);
    const next = await join("next");
    await sendOne("new", { key: "b" });
    await next.count(1);
    await fixture.sleep(2_000);
    expect(next.texts()).toEqual(["new"]);
  }));

test("key-shared-name-expires: a consumer that rejoins under the same name receives nothing", () =>
  withBroker(faults, async (fixture) => {
    const { join, sendOne } = await setUpAfterDisconnect(fixture);
    const rejoined = await join("first");
    await sendOne("new", { key: "b" });
    await fixture.sleep(2_000);
    expect(rejoined.texts()).toEqual([]);
  }));
