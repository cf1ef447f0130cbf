import { Code } from "@connectrpc/connect";
import { describe, expect, test, vi } from "vitest";
import { NewTopics } from "../../../src/cluster/routing/new-topics.ts";
import { createCreationState, createTopicCreations } from "../../../src/cluster/topics/topic-creations.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { rejection, settled, trackPromise } from "../../support/outcomes.ts";

const topic = "/default/t";
const neverAborted = () => new AbortController().signal;

describe("topic creation", () => {
  test("allows only one creation attempt per topic at a time", async () => {
    const creations = createTopicCreations(new NewTopics());
    const first = Promise.withResolvers<string>();
    let second = 0;
    const created = trackPromise(creations.attempt(topic, () => first.promise, neverAborted()));
    const other = trackPromise(creations.attempt(topic, async () => ++second, neverAborted()));
    const otherCreation = creations.attempt("/default/u", async () => "u", neverAborted());
    expect(await otherCreation).toBe("u");
    await settled();
    expect([created.state, other.state]).toEqual(["pending", "pending"]);
    first.resolve("done");
    await settled();
    expect(created.value).toBe("done");
    expect(other).toMatchObject({ state: "rejected", value: { name: "CallFailure", kind: "refused" } });
    expect(second).toBe(0);
    expect(await creations.attempt(topic, async () => ++second, neverAborted())).toBe(1);
  });

  test("allows a new creation attempt after a failed attempt", async () => {
    const creations = createTopicCreations(new NewTopics());
    const reason = new Error("no");
    const failing = creations.attempt(topic, () => Promise.reject(reason), neverAborted());
    const other = creations.attempt(topic, async () => 1, neverAborted());
    expect(await rejection(failing)).toBe(reason);
    expect(await rejection(other)).toMatchObject({ kind: "refused" });
    expect(await creations.attempt(topic, async () => 2, neverAborted())).toBe(2);
  });

  test("rejects creation attempts for about a second after the topic metadata is created", async () => {
    vi.useFakeTimers();
    try {
      const creations = createTopicCreations(new NewTopics());
      const message = "The topic metadata was created, need to redo the lookup to find the correct broker";
      const recorded = new CallFailure("status", message, { status: Code.Unavailable });
      const first = rejection(creations.attempt(topic, () => Promise.reject(recorded), neverAborted()));
      expect(await first).toBe(recorded);
      const retry = () => creations.attempt(topic, async () => "again", neverAborted());
      expect(await settling(retry())).toMatchObject({ name: "CallFailure", kind: "refused" });
      expect(await creations.attempt("/default/u", async () => "u", neverAborted())).toBe("u");
      await vi.advanceTimersByTimeAsync(800);
      expect(await settling(retry())).toMatchObject({ kind: "refused" });
      await vi.advanceTimersByTimeAsync(100);
      expect(await retry()).toBe("again");
      await rejection(creations.attempt(topic, () => Promise.reject(recorded), neverAborted()));
      creations.markServed(topic);
      expect(await retry()).toBe("again");
      const other = new CallFailure("status", "no quorum", { status: Code.Unavailable });
      await rejection(creations.attempt(topic, () => Promise.reject(other), neverAborted()));
      expect(await retry()).toBe("again");
    } finally {
      vi.useRealTimers();
    }
  });

  test("rejects a waiting attempt when its signal aborts", async () => {
    const creations = createTopicCreations(new NewTopics());
    void creations.attempt(topic, () => new Promise(() => {}), neverAborted());
    const controller = new AbortController();
    const waiting = trackPromise(creations.attempt(topic, async () => 1, controller.signal));
    await settled();
    controller.abort(new Error("enough"));
    await settled();
    expect(waiting).toMatchObject({ state: "rejected", value: { message: "enough" } });
  });

  test("prevents concurrent creation of a topic across Worker requests", async () => {
    vi.useFakeTimers();
    try {
      const started = createCreationState();
      const [item, other] = [
        createTopicCreations(new NewTopics(), started),
        createTopicCreations(new NewTopics(), started),
      ];
      const neverAborted = new AbortController().signal;
      const first = Promise.withResolvers<string>();
      const created = item.attempt(topic, () => first.promise, neverAborted);
      const rejected = trackPromise(other.attempt(topic, async () => "twice", neverAborted));
      await vi.advanceTimersByTimeAsync(100);
      expect(rejected).toMatchObject({ state: "rejected", value: { kind: "refused" } });
      first.resolve("once");
      expect([await created, await other.attempt(topic, async () => "again", neverAborted)]).toEqual(["once", "again"]);
      void item.attempt(topic, () => new Promise(() => {}), neverAborted);
      await vi.advanceTimersByTimeAsync(9_000);
      expect(await settling(other.attempt(topic, async () => "early", neverAborted))).toMatchObject({
        kind: "refused",
      });
      await vi.advanceTimersByTimeAsync(1_000);
      expect(await other.attempt(topic, async () => "in the end", neverAborted)).toBe("in the end");
    } finally {
      vi.useRealTimers();
    }
  });
});

/** Advances the fake timers and returns the value or rejection reason of `promise`. */
async function settling<T>(promise: Promise<T>): Promise<unknown> {
  const outcome = promise.catch((reason: unknown) => reason);
  await vi.advanceTimersByTimeAsync(100);
  return outcome;
}
