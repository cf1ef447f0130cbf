import * as fc from "fast-check";
import { afterEach, describe, expect, test, vi } from "vitest";
import type { Delivery } from "../../../../src/consumer/delivery.ts";
import { check } from "../../../support/property.ts";
import { virtualTime } from "../../../support/virtual-time.ts";
import { openSession } from "./sessions.ts";

afterEach(() => void vi.useRealTimers());

const redelivery = { deliveryCount: 2 };

describe("acknowledgements", () => {
  test.each(["exclusive", "key-shared"] as const)("acknowledges each message when it is handled (%s)", async (type) => {
    const { acknowledged, receive, handle } = await openSession(type);
    const [first, second, third] = [receive(0), receive(1), receive(2)];
    [third, first, second].forEach(handle);
    expect(acknowledged).toEqual([2, 0, 1]);
  });

  test("sends one ack even if a message is marked as handled twice", async () => {
    const { acknowledged, receive, handle } = await openSession();
    const delivery = receive(0);
    handle(delivery);
    handle(delivery);
    expect(acknowledged).toEqual([0]);
  });
});

describe("redeliveries", () => {
  test("discards the redelivery of an unacknowledged message", async () => {
    const { session, receive } = await openSession();
    expect(receive(0)).toBeDefined();
    expect(receive(0, redelivery)).toBeUndefined();
    expect(session.status().unacknowledged).toBe(1);
  });

  test("acknowledges and discards the redelivery of an acknowledged message", async () => {
    const { acknowledged, receive, handle } = await openSession();
    handle(receive(0));
    expect(receive(0, redelivery)).toBeUndefined();
    expect(acknowledged).toEqual([0, 0]);
  });

  test("defers an ack until redelivery if the message's stream has closed", async () => {
    const { nextStream, acknowledged, receive, handle } = await openSession();
    const first = receive(0);
    nextStream(false);
    handle(first);
    expect(acknowledged).toEqual([]);
    expect(receive(0, redelivery)).toBeUndefined();
    expect(acknowledged).toEqual([0]);
  });
});

test("resends a late ack when the message is redelivered much later", async () => {
  const time = virtualTime();
  const { acknowledged, receive, handle } = await openSession();
  const first = receive(0);
  await time.advance(31_000);
  handle(first);
  for (let offset = 1; offset <= 5_000; offset++) {
    handle(receive(offset));
  }
  acknowledged.length = 0;
  expect(receive(0, redelivery)).toBeUndefined();
  expect(acknowledged).toEqual([0]);
});

describe("key-shared", () => {
  test("acknowledges messages from an earlier stream only if the consumer ID is unchanged", async () => {
    const { nextStream, acknowledged, receive, handle } = await openSession("key-shared");
    const [first, second] = [receive(0), receive(1)];
    nextStream(true);
    handle(first);
    nextStream(false);
    handle(second);
    expect(acknowledged).toEqual([0]);
  });
});

test("does not treat messages as redeliveries after the topic's offsets are reset", async () => {
  const { nextStream, acknowledged, receive, handle } = await openSession();
  handle(receive(0));
  nextStream(false);
  const other = receive(0, { publishTime: 9_999 });
  expect(other).toBeDefined();
  handle(other);
  expect(acknowledged).toEqual([0, 0]);
});

test("treats a topic as non-reliable if two different messages have offset 0", async () => {
  const { session, acknowledged, receive, handle } = await openSession();
  receive(0);
  handle(receive(0, { requestId: 2n }));
  expect(session.dispatch).toBe("non-reliable");
  expect(acknowledged).toEqual([]);
});

test("treats a topic as reliable if it redelivers a message", async () => {
  const { session, receive } = await openSession();
  receive(0);
  expect(session.dispatch).toBe("unknown");
  receive(0, redelivery);
  expect(session.dispatch).toBe("reliable");
});

test("withholds flow-control credit while unhandled messages exceed 64 MiB", async () => {
  const { warnings, receive, handle, consumedBytes } = await openSession();
  const half = 32 * 1024 * 1024;
  receive(0, {}, half);
  const second = receive(1, {}, half);
  receive(2, {}, 5);
  expect(warnings).toEqual(["SUBSCRIPTION_BEHIND", "SUBSCRIPTION_BEHIND"]);
  expect(consumedBytes()).toBe(half);
  handle(second);
  expect(consumedBytes()).toBe(2 * half + 5);
});

test("delivers and acknowledges every message, regardless of the handling order", { tags: "slow" }, async () => {
  const step = fc.oneof(
    { weight: 4, arbitrary: fc.constant({ type: "deliver" as const }) },
    { weight: 5, arbitrary: fc.record({ type: fc.constant("handle" as const), index: fc.nat(11) }) },
    { weight: 1, arbitrary: fc.constant({ type: "reopen" as const }) },
  );
  const property = fc.asyncProperty(fc.array(step, { maxLength: 200, size: "max" }), async (steps) => {
    // Broker state: the total number of messages, the acknowledged ones, and those in flight on the stream.
    const messages = 12;
    const settled = new Set<number>();
    const out = new Set<number>();
    const deliveredOffsets: number[] = [];
    const inProgress: Delivery[] = [];
    const { session, nextStream, receive, handle } = await openSession("exclusive", {
      acknowledge(_, { msgId }) {
        const offset = Number(msgId?.topicOffset);
        if (out.delete(offset)) {
          settled.add(offset);
        }
      },
    });
    let next = 0;
    const deliver = (offset: number) => {
      out.add(offset);
      const delivery = receive(offset);
      if (delivery) {
        deliveredOffsets.push(offset);
        inProgress.push(delivery);
      }
    };
    const reopen = () => {
      const redelivered = [...out].sort((a, b) => a - b);
      out.clear();
      nextStream(false);
      for (const offset of redelivered) {
        deliver(offset);
      }
    };
    for (const step of steps) {
      if (step.type === "deliver" && next < messages) {
        deliver(next++);
      } else if (step.type === "handle" && inProgress.length > 0) {
        handle(inProgress.splice(step.index % inProgress.length, 1)[0]);
      } else if (step.type === "reopen") {
        reopen();
      }
    }
    while (next < messages) {
      deliver(next++);
    }
    for (const delivery of inProgress.splice(0)) {
      handle(delivery);
    }
    reopen();
    expect(deliveredOffsets).toEqual([...Array(messages).keys()]);
    expect([...settled].sort((a, b) => a - b)).toEqual([...Array(messages).keys()]);
    expect(session.status().unacknowledged).toBe(0);
  });
  await check(property, 300);
});
