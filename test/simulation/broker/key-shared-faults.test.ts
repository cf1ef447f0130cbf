import { describe, expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { type GrpcFixture, withBroker } from "./grpc-fixture.ts";

async function start({ publisher, subscriber }: GrpcFixture, dispatch?: "non-reliable") {
  const { topic, sendOne } = await publisher(dispatch);
  async function join(name: string) {
    const consumer = await subscriber({ topic, name, type: Type.KeyShared });
    const stream = consumer.receive();
    await stream.accepted;
    return { ...consumer, stream };
  }
  const keys = Array.from({ length: 10 }, (_, i) => `key ${i}`);
  async function sendKeys(): Promise<void> {
    for (const key of keys) {
      await sendOne(key, { key });
    }
  }
  return { join, sendOne, sendKeys, keys };
}

test("a consumer that stays away for 3 s passes on its messages, and can return under its name", () =>
  withBroker("0.23", async (fixture) => {
    const { join, sendOne } = await start(fixture);
    const first = await join("first");
    await sendOne("open", { key: "a" });
    const open = await first.stream.count(1);
    first.stream.leave();
    await fixture.sleep(5_000);
    // Too late.
    await first.ack(...open);
    const { stream } = await join("first");
    await sendOne("new", { key: "b" });
    await stream.count(2);
    expect(stream.texts()).toEqual(["open", "new"]);
  }));

test("skips a message that has expired when its consumer leaves", () =>
  withBroker("0.23", async (fixture) => {
    const { join, sendOne } = await start(fixture);
    const first = await join("first");
    await sendOne("open", { key: "a", attributes: { "x-danube-deadline-ms": String(fixture.wallClock() + 2_000) } });
    await first.stream.count(1);
    first.stream.leave();
    await fixture.sleep(5_000);
    const { stream } = await join("next");
    await sendOne("new", { key: "b" });
    await stream.count(1);
    expect(stream.texts()).toEqual(["new"]);
  }));

describe("key-shared-redelivers-late", () => {
  const faults = ["key-shared-redelivers-late"] as const;

  test("a new stream receives an unacknowledged message only after its timeout", { timeout: 60_000 }, () =>
    withBroker(faults, async (fixture) => {
      const { join, sendOne } = await start(fixture);
      const first = await join("c");
      await sendOne("open", { key: "a" });
      await first.stream.count(1);
      const deliveredAt = fixture.now();
      await (await join("c")).stream.count(1, 40_000);
      expect(fixture.now() - deliveredAt).toBeGreaterThan(29_000);
    }),
  );

  test("the messages for a consumer that has just died wait for a new stream", () =>
    withBroker(faults, async (fixture) => {
      const { join, sendKeys, keys } = await start(fixture);
      const [dead, survivor] = [await join("dead"), await join("survivor")];
      dead.stream.leave();
      await fixture.sleep(200);
      await sendKeys();
      await fixture.sleep(200);
      await survivor.ack(...survivor.stream.messages);
      await fixture.sleep(10_000);
      const early = survivor.stream.texts();
      expect(early.length).toBeLessThan(keys.length);
      const { stream } = await join("survivor");
      await stream.count(keys.length - early.length);
      expect([...early, ...stream.texts()].sort()).toEqual(keys);
    }));
});

test("key-shared-keeps-departed-consumers: a non-reliable topic drops the keys of a disconnected consumer", () =>
  withBroker(["key-shared-keeps-departed-consumers"], async (fixture) => {
    const { join, sendKeys, keys } = await start(fixture, "non-reliable");
    const [dead, survivor] = [await join("dead"), await join("survivor")];
    dead.stream.leave();
    await fixture.sleep(5_000);
    await sendKeys();
    await fixture.sleep(200);
    expect(survivor.stream.messages.length).toBeLessThan(keys.length);
  }));
