import { describe, expect, test, vi } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { createFixture, denied, failure, pollOptions, texts, warningsOf } from "../../support/fixture.ts";

const topic = "/default/orders";
const late = { topic, subscription: "late", from: "beginning" } as const;
/** Unlike the beginning, an offset takes a seek. */
const sought = { ...late, from: 0 };

async function filled(count: number, options?: Parameters<typeof createFixture>[0]) {
  const all = await createFixture(options);
  await all.broker.createTopic(topic);
  const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() - 3_600_000);
  for (const text of numberedTexts(count)) {
    await all.broker.publish(topic, text);
  }
  clock.mockRestore();
  return all;
}

describe("with the known bugs of brokers", { timeout: 30_000 }, () => {
  const options = { brokers: 3, faults: "0.23" } as const;

  test.each(["exclusive", "shared", "key-shared"] as const)(
    "delivers an hour-old backlog in order (%s subscription)",
    { tags: "sampled" },
    async (type) => {
      const { danube, broker } = await filled(600, options);
      const orders = await danube.subscribe({ ...late, type });
      await broker.publish(topic, "message 600");
      expect(await texts(orders, 601)).toEqual(numberedTexts(601));
    },
  );

  test.each([late, sought, { ...late, subscription: "team/late" }, { ...sought, subscription: "team/late" }])(
    "keeps the cursor when the topic moves to another broker: %j",
    async (subscription) => {
      const { danube, broker } = await filled(4, options);
      const first = await danube.subscribe(subscription);
      await texts(first, 2);
      await first.close();
      await broker.moveTopic(topic, ((broker.topics()[0]?.owner as number) + 1) % 3);
      expect(await texts(await danube.subscribe(subscription), 2)).toEqual(numberedTexts(2, 2));
      expect(warningsOf(danube)).toEqual([]);
    },
  );

  test("a replica keeps consuming when another replica's seek request arrives late", async () => {
    const { danube, client, broker } = await filled(30, options);
    broker.fault({ rpc: "SeekSubscription", delayMs: 700 });
    const slow = client().subscribe(sought);
    await expect.poll(() => broker.calls("SeekSubscription"), pollOptions).toBe(1);
    const fast = await danube.subscribe(sought);
    const received = await texts(fast, 5);
    await (await slow).close();
    expect([...received, ...(await texts(fast, 25))].sort()).toEqual(numberedTexts(30).sort());
  });
});

test("keeps the subscription's position across a broker restart", async () => {
  const { danube, broker } = await filled(40);
  const orders = await danube.subscribe({ ...late, type: "exclusive" });
  const received = await texts(orders, 5);
  await broker.kill(0);
  await broker.restart(0);
  expect([...received, ...(await texts(orders, 35))]).toEqual(numberedTexts(40));
});

test.each(["SeekSubscription", "Subscribe"] as const)("a failed %s call does not corrupt the cursor", async (rpc) => {
  const { danube, broker } = await filled(2);
  // The first Subscribe only checks the dispatch.
  broker.fault({ rpc, ...denied, times: rpc === "Subscribe" ? 2 : 1 });
  await expect(danube.subscribe(sought)).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  expect(await texts(await danube.subscribe(sought), 2)).toEqual(numberedTexts(2));
});

test("seeks only on newly created subscriptions", async () => {
  const { danube, admin, broker } = await filled(3);
  await danube.subscribe({ topic, subscription: "team/one" });
  expect(await texts(await danube.subscribe({ ...sought, subscription: "team" }), 3)).toEqual(numberedTexts(3));
  expect(warningsOf(danube)).toEqual([]);

  await admin.subscriptions.seek(topic, "sought", 2);
  expect(await texts(await danube.subscribe({ ...sought, subscription: "sought" }), 1)).toEqual(numberedTexts(1, 2));
  expect([broker.calls("SeekSubscription"), warningsOf(danube)]).toEqual([2, []]);
});

test.each(["late", "team/late"])("%s is new if it has only a failure policy", async (subscription) => {
  const { danube, admin, broker } = await filled(2);
  await admin.subscriptions.setFailurePolicy(topic, subscription, {});
  const orders = await danube.subscribe({ ...late, subscription, from: new Date(0) });
  await broker.publish(topic, "message 2");
  expect(await texts(orders, 1)).toEqual(numberedTexts(1));
});

test.each(["late", "team/late", "/"])("%s is not new once it has had a consumer", async (subscription) => {
  const { danube, broker } = await filled(2);
  await (await danube.subscribe({ ...late, subscription })).close();
  const orders = await danube.subscribe({ ...late, subscription, from: 1 });
  expect([broker.calls("SeekSubscription"), await texts(orders, 1)]).toEqual([0, numberedTexts(1)]);
});

test.each(["beginning", new Date()] as const)("keeps the backlog after a restart (from: %s)", async (from) => {
  const { danube, admin, broker } = await filled(2);
  const first = await danube.subscribe(late);
  await texts(first, 1);
  await first.close();
  await broker.restart(0);
  expect(await admin.subscriptions.exists(topic, "late")).toBe(true);
  expect(await texts(await danube.subscribe({ ...late, from }), 1)).toEqual(numberedTexts(1, 1));
});

describe("with storage too slow for the broker's timestamp search", () => {
  async function slow() {
    const all = await filled(5, { faults: ["cold-reads-give-up"] });
    const from = new Date(Date.now() - 1_000);
    // The search reads pages of 1,000 messages, and the second page is cold.
    const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() - 60_000);
    for (const text of numberedTexts(1_000, 5)) {
      await all.broker.publish(topic, text);
    }
    clock.mockRestore();
    await all.broker.publish(topic, "new 1");
    await all.broker.publish(topic, "new 2");
    return { ...all, from };
  }

  test("starts at the first message published after the given time", async () => {
    const { danube, broker, from } = await slow();
    expect(await texts(await danube.subscribe({ ...late, from }), 2)).toEqual(["new 1", "new 2"]);
    expect(broker.calls("PeekMessages")).toBeGreaterThan(0);
  });

  test("subscribe() rejects if the timestamp search fails", async () => {
    const { danube, broker, from } = await slow();
    broker.fault({ rpc: "PeekMessages", ...denied });
    await expect(danube.subscribe({ ...late, from })).rejects.toMatchObject(
      failure("UNAVAILABLE", /moved to the beginning/),
    );
    // A cursor at the beginning looks like none, so the next call repeats the search.
    expect(await texts(await danube.subscribe({ ...late, from }), 1)).toEqual(["new 1"]);
  });

  test("peek() and timeRange() retry incomplete reads", async () => {
    const { admin } = await filled(5, { faults: ["cold-reads-give-up"] });
    expect((await admin.topics.peek(topic, { from: 1 })).map(({ text }) => text())).toEqual(numberedTexts(4, 1));
    const [range] = await admin.topics.timeRange(topic);
    expect(range?.first?.publishedAt).toEqual(range?.last?.publishedAt);
  });
});

test.each([
  [new Date(0), 0],
  [new Date(Date.now() - 60_000), 3],
  [0, 0],
  [3, 3],
  ["next", 3],
] as const)('setting "from" to %s starts the subscription at offset %i', async (from, offset) => {
  const { danube, broker } = await filled(3);
  const orders = await danube.subscribe({ ...late, from });
  await broker.publish(topic, "message 3");
  expect(await texts(orders, 1)).toEqual(numberedTexts(1, offset));
});

test('creates no subscription if the "from" option cannot be applied', async () => {
  const { danube, broker, admin } = await filled(3);
  await broker.createTopic("/default/parts", { partitions: 2 });
  await broker.createTopic("/default/live", { dispatch: "non-reliable" });
  const expectRejection = (overrides: object) => expect(danube.subscribe({ ...late, ...overrides })).rejects;
  await expectRejection({ from: 4 }).toMatchObject(failure("TOPIC_CONFLICT", /offset 4 is out of range/));
  await expectRejection({ topic: "/default/parts", from: 0 }).toMatchObject(
    failure("TOPIC_CONFLICT", /are per partition/),
  );
  for (const from of ["beginning", 0]) {
    await expectRejection({ topic: "/default/live", from }).toMatchObject(failure("DISPATCH_MISMATCH", /"from"/));
  }
  for (const from of ["earliest", -1, 1.5, new Date(Number.NaN), null]) {
    await expectRejection({ from }).toThrow(TypeError);
  }
  broker.fault({ rpc: "ListSubscriptions", ...denied, times: 1 });
  await expectRejection({ from: 0 }).toMatchObject(failure("PERMISSION_DENIED", /ManageTopic on \/default\/orders/));
  expect(await admin.subscriptions.list(topic)).toEqual([]);
});
