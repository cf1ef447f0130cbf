import { expect, test } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture, denied } from "../../support/fixture.ts";

const [topic, deadLetter] = ["/default/orders", "/default/dead-orders"];
const subscriptions = [{ name: "dead-letters" }];
const timeoutMs = 90_000;
const notRemoved = `some dead letters of ${deadLetter} were not delivered or not acknowledged`;

interface Listed {
  id: string;
  time: string;
}

/** Returns the attributes of the dead letter of a message whose ID is `id`. */
const letterOf = (id: string, subscription = "billing", origin = topic) => ({
  "x-original-topic": origin,
  "x-original-subscription": subscription,
  "x-original-topic-offset": "0",
  "x-danube-js-original-id": `0 ${origin} ${id}`,
  "x-failure-reason": "down",
});

async function setUp(name = deadLetter) {
  const fixture = await createFixture();
  const { urls, adminUrl } = fixture.broker;
  const letters = (action: string, ...args: string[]) =>
    run(["dead-letters", action, name, ...args, "-b", urls.join(), "--admin", adminUrl]);
  async function list(): Promise<Listed[]> {
    const { code, stdout, stderr } = await letters("list", "--json");
    expect([code, stderr]).toEqual([0, ""]);
    return stdout.split("\n").flatMap((line) => (line ? [JSON.parse(line)] : []));
  }
  return { ...fixture, letters, list, ids: async () => (await list()).map(({ id }) => id) };
}

/** Stores one dead letter for each ID, which is also its payload and key. */
async function withLetters(ids: Iterable<string>, partitions?: number) {
  const fixture = await setUp();
  const { danube, broker } = fixture;
  await danube.createProducer({ topic, subscriptions: [{ name: "billing" }, { name: "mail" }] });
  const { send } = await danube.createProducer({ topic: deadLetter, partitions, subscriptions });
  for (const id of ids) {
    await send(id, { key: id, attributes: letterOf(id) });
    // Only the time orders the dead letters of several partitions.
    await new Promise((resolve) => setTimeout(resolve, 3));
  }
  return { ...fixture, send, replayed: () => broker.messages(topic).map(({ text }) => text) };
}

test.each([undefined, 3])(
  "replays and discards chosen dead letters, and keeps the ID and time of the others (%s partitions)",
  async (partitions) => {
    const { letters, list, replayed, broker } = await withLetters("abcdef", partitions);
    const before = await list();
    expect(before.map(({ id }) => id)).toEqual([..."abcdef"]);
    const stdout = (count: number, verb: string) => `billing of ${topic}: ${count}\n${count} ${verb}\n`;
    expect(await letters("replay", "--id", "e", "--id", "b")).toEqual({
      code: 0,
      stdout: stdout(2, "replayed"),
      stderr: "",
    });
    expect(await letters("discard", "--id", "c")).toEqual({ code: 0, stdout: stdout(1, "discarded"), stderr: "" });
    expect(replayed().sort()).toEqual(["b", "e"]);
    expect(await list()).toEqual(before.filter(({ id }) => "adf".includes(id)));

    expect((await letters("replay")).stdout).toBe(stdout(3, "replayed"));
    expect(replayed().sort()).toEqual([..."abdef"]);
    const { key, attributes } = broker.messages(topic).find(({ text }) => text === "a") ?? {};
    expect([key, attributes?.["x-danube-js-copy-of"]]).toEqual(["a", undefined]);
    expect(await list()).toEqual([]);
  },
  timeoutMs,
);

test(
  "lists the origin and reason, without control characters",
  async () => {
    const { letters, list, send, broker } = await withLetters("");
    const reason = "no\nway \x1b[31m\x9b";
    await send("not a dead letter");
    await send("a", { attributes: { ...letterOf("a", "mail", `${topic}-part-2`), "x-failure-reason": reason } });
    await send("b", { attributes: { "x-original-topic": topic, "x-original-subscription": "billing" } });
    const [a, b] = (await list()) as [Listed, Listed];
    expect([a, b]).toEqual([
      { id: "a", time: expect.any(String), topic, partition: 2, subscription: "mail", reason },
      { id: `${deadLetter}:2`, time: expect.any(String), topic, subscription: "billing" },
    ]);
    expect((await letters("list")).stdout.split("\n")).toEqual([
      "ID                      TIME                      TOPIC                   SUBSCRIPTION  REASON",
      `a                       ${a.time}  /default/orders-part-2  mail          no way  [31m`,
      `/default/dead-orders:2  ${b.time}  /default/orders         billing`,
      "",
    ]);
    expect(broker.calls("ReceiveMessages")).toBe(0);
  },
  timeoutMs,
);

test(
  "an ID selects the dead letters of every subscription, and a copy keeps an ID that is a position",
  async () => {
    const { letters, ids, send, broker } = await withLetters("");
    const origin = { "x-original-topic": topic, "x-original-subscription": "billing", "x-original-topic-offset": "0" };
    await broker.publish(deadLetter, "b", { attributes: { ...origin, "x-poison-policy": "dead_letter" } });
    await send("a", { attributes: letterOf("a") });
    await send("a", { attributes: letterOf("a", "mail") });
    expect(await ids()).toEqual([`${deadLetter}:0`, "a", "a"]);
    expect((await letters("replay", "--id", "a")).stdout).toBe(
      `billing of ${topic}: 1\nmail of ${topic}: 1\n2 replayed\n`,
    );
    expect(await ids()).toEqual([`${deadLetter}:0`]);
  },
  timeoutMs,
);

test.each([[[]], [["--id", `${deadLetter}:0`]]])(
  "lists and replays a dead letter once if an interruption has left it beside its copy (%j)",
  async (flags) => {
    const { letters, ids, send, replayed, admin } = await withLetters("");
    await send("a", { attributes: { "x-original-topic": topic, "x-original-subscription": "billing" } });
    await send("b", { attributes: letterOf("b") });
    await letters("discard", "--id", "b");
    // As if no acknowledgement had arrived.
    await admin.subscriptions.seek(deadLetter, "dead-letters", 0);
    expect(await ids()).toEqual([`${deadLetter}:0`, "b"]);
    expect((await letters("replay", ...flags)).code).toBe(0);
    expect(replayed().filter((text) => text === "a")).toEqual(["a"]);
    expect(await ids()).toEqual(flags.length > 0 ? ["b"] : []);
  },
  timeoutMs,
);

test(
  "a forwarded copy attribute hides no dead letter",
  async () => {
    const { letters, ids, send, broker } = await withLetters("ab");
    await letters("discard", "--id", "b");
    await send("c", { attributes: { ...broker.messages(deadLetter)[2]?.attributes, ...letterOf("c") } });
    expect(await ids()).toEqual(["a", "c"]);
  },
  timeoutMs,
);

test(
  "a dead letter stays if its copy cannot be stored",
  async () => {
    const { letters, ids, broker } = await withLetters("ab");
    broker.fault({ rpc: "SendMessage", ...denied, times: 100 });
    expect(await letters("discard", "--id", "b")).toMatchObject({ code: 1, stdout: "0 discarded\n" });
    expect(await ids()).toEqual(["a", "b"]);
  },
  timeoutMs,
);

test(
  "a chosen dead letter stays if its subscription is missing",
  async () => {
    const { letters, ids, send } = await withLetters("");
    await send("a", { attributes: letterOf("a", "gone") });
    expect(await letters("replay", "--id", "a")).toMatchObject({ code: 1, stderr: expect.stringContaining("1 kept") });
    expect(await ids()).toEqual(["a"]);
  },
  timeoutMs,
);

test(
  "fails if the broker does not record the acknowledgements",
  async () => {
    const { letters, ids, broker } = await withLetters("a");
    broker.fault({ rpc: "Ack", ...denied, times: 100 });
    expect(await letters("discard", "--id", "a")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(notRemoved),
    });
    expect(await ids()).toEqual(["a"]);
  },
  timeoutMs,
);

test(
  "fails if a chosen dead letter is never delivered, and leaves later ones in place",
  async () => {
    const { letters, send, replayed, broker } = await withLetters("");
    await send("a", { attributes: letterOf("a"), ttlMs: 100 });
    await send("b", { attributes: letterOf("b") });
    await new Promise((resolve) => setTimeout(resolve, 100));
    expect(await letters("replay", "--id", "a")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(notRemoved),
    });
    expect([replayed(), broker.messages(deadLetter).length]).toEqual([[], 2]);
  },
  timeoutMs,
);

test(
  "an unknown ID changes nothing",
  async () => {
    const { letters, ids, broker } = await withLetters("ab");
    expect(await letters("discard", "--id", "b", "--id", "x")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`${deadLetter} has none with the ID "x"`),
    });
    expect([await ids(), broker.messages(deadLetter).length]).toEqual([["a", "b"], 2]);
  },
  timeoutMs,
);

test(
  "discard requires either --id or --all, and --all makes no copies",
  async () => {
    const { letters, broker, replayed } = await withLetters("ab");
    expect([(await letters("discard")).code, (await letters("discard", "--all", "--id", "a")).code]).toEqual([2, 2]);
    expect(await letters("discard", "--all")).toMatchObject({
      code: 0,
      stdout: `billing of ${topic}: 2\n2 discarded\n`,
    });
    expect([(await letters("list")).stdout, broker.messages(deadLetter).length, replayed()]).toEqual([
      "no dead letters\n",
      2,
      [],
    ]);
  },
  timeoutMs,
);

test(
  "discard leaves a topic that is not a dead-letter topic as it was",
  async () => {
    const { letters, danube, admin } = await setUp(topic);
    const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
    await send("order");
    expect(await letters("discard", "--all")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("TOPIC_CONFLICT"),
    });
    expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
  },
  timeoutMs,
);

test(
  "a replay with nothing to do does not subscribe, unless it may not read the backlog",
  async () => {
    const { letters, broker, send, replayed } = await withLetters("");
    expect(await letters("replay")).toEqual({ code: 0, stdout: "0 replayed\n", stderr: "" });
    expect(broker.calls("ReceiveMessages")).toBe(0);
    await send("a", { attributes: letterOf("a") });
    broker.fault({ rpc: "ExplainConsumerStall", ...denied, times: 100 });
    expect([(await letters("replay")).code, replayed()]).toEqual([0, ["a"]]);
  },
  timeoutMs,
);

test(
  "one name covers the dead-letter topics of a partitioned queue, of which only some exist",
  async () => {
    const { letters, ids, danube, broker } = await setUp(`${topic}-dlq`);
    expect(await letters("list")).toMatchObject({ code: 1, stderr: expect.stringContaining("TOPIC_NOT_FOUND") });
    await danube.createProducer({ topic, partitions: 3, subscriptions: [{ name: "billing" }] });
    expect(await letters("replay")).toEqual({ code: 0, stdout: "0 replayed\n", stderr: "" });

    // Like a broker, this creates no subscription.
    for (const [id, partition] of Object.entries({ a: 2, b: 0, c: 2, d: 0 })) {
      const origin = `${topic}-part-${partition}`;
      const { send } = await danube.createProducer({ topic: `${origin}-dlq`, dispatch: "reliable" });
      await send(id, { attributes: letterOf(id, "billing", origin) });
      await new Promise((resolve) => setTimeout(resolve, 3));
    }
    expect(await ids()).toEqual([..."abcd"]);
    expect((await letters("discard", "--id", "c")).code).toBe(0);
    expect(await letters("replay")).toMatchObject({ code: 0, stdout: `billing of ${topic}: 3\n3 replayed\n` });
    const texts = (partition: number) => broker.messages(`${topic}-part-${partition}`).map(({ text }) => text);
    expect([0, 1, 2].map(texts)).toEqual([["b", "d"], [], ["a"]]);
  },
  timeoutMs,
);

test(
  "a token that cannot look up the queue still reaches a dead-letter topic of that name",
  async () => {
    const { letters, ids, danube, broker } = await setUp(`${topic}-dlq`);
    const { send } = await danube.createProducer({ topic: `${topic}-dlq`, subscriptions });
    await send("a", { attributes: letterOf("a") });
    // The second lookup is that of the queue.
    broker.fault({ rpc: "TopicPartitions", delayMs: 1 });
    broker.fault({ rpc: "TopicPartitions", ...denied });
    expect(await ids()).toEqual(["a"]);
    broker.fault({ rpc: "TopicPartitions", ...denied, times: 100 });
    expect(await letters("list")).toMatchObject({ code: 1, stderr: expect.stringContaining("PERMISSION_DENIED") });
  },
  timeoutMs,
);
