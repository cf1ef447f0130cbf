import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { failure } from "../../support/grpc-consumers.ts";
import { withBroker } from "./grpc-fixture.ts";

const refusal = /^PermissionDenied: .*can't be shared/;

test("a consumer without a stream holds an exclusive subscription for 30 s", () =>
  withBroker("0.23", async ({ publisher, subscriber, sleep }) => {
    const { topic, send } = await publisher();
    const stream = (await subscriber({ topic, name: "first" })).receive();
    await send("open");
    await stream.count(1);
    // The expiry must not depend on the phase of the periodic check.
    await sleep(4_000);
    stream.leave();
    await sleep(29_000);
    expect(await failure(subscriber({ topic, name: "second" }))).toMatch(refusal);
    await sleep(2_000);
    const next = (await subscriber({ topic, name: "second" })).receive();
    expect(await next.count(1)).toMatchObject([{ deliveryCount: 2 }]);
  }));

test("an open stream and health checks keep a consumer from expiring", () =>
  withBroker("0.23", async ({ publisher, subscriber, sleep }) => {
    const { topic } = await publisher();
    const join = (name: string) => subscriber({ topic, name, type: Type.Shared });
    const [streaming, checked, silent] = [await join("streaming"), await join("checked"), await join("silent")];
    await streaming.receive().accepted;
    await sleep(21_000);
    expect(await checked.health()).toBe("OK");
    await sleep(21_000);
    expect([await streaming.health(), await checked.health(), await silent.health()]).toEqual(["OK", "OK", "CLOSE"]);
    expect((await join("silent")).id).not.toBe(silent.id);
  }));

test("a consumer expires after it loses a stream that was open for a long time", () =>
  withBroker("0.23", async ({ publisher, subscriber, sleep }) => {
    const consumer = await subscriber({ topic: (await publisher()).topic });
    const stream = consumer.receive();
    await sleep(15_000);
    stream.leave();
    await sleep(41_000);
    expect(await consumer.health()).toBe("CLOSE");
  }));

test("key-shared-keeps-departed-consumers: the keys are reassigned when the consumer expires", () =>
  withBroker(["key-shared-keeps-departed-consumers"], async ({ publisher, subscriber, sleep }) => {
    const { topic, sendOne } = await publisher("non-reliable");
    await subscriber({ topic, name: "departed", type: Type.KeyShared });
    const stream = (await subscriber({ topic, name: "present", type: Type.KeyShared })).receive();
    async function countReceived(): Promise<number> {
      for (let key = 0; key < 40; key++) {
        await sendOne("m", { key: String(key) });
      }
      await sleep(500);
      return stream.messages.splice(0).length;
    }
    await sleep(10_000);
    expect(await countReceived()).toBeLessThan(40);
    await sleep(31_000);
    expect(await countReceived()).toBe(40);
  }));

test("a key-shared consumer that subscribes again replaces its key filters", () =>
  withBroker("0.23", async ({ publisher, subscriber }) => {
    const { topic, sendOne } = await publisher();
    await subscriber({ topic, type: Type.KeyShared, keyFilters: ["old"] });
    const stream = (await subscriber({ topic, type: Type.KeyShared, keyFilters: ["new"] })).receive();
    await stream.accepted;
    await sendOne("old", { key: "old" });
    await sendOne("new", { key: "new" });
    await stream.count(1);
    expect(stream.texts()).toEqual(["new"]);
  }));
