import { expect, test } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture, texts } from "../../support/fixture.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };

async function start(partitions?: number) {
  const fixture = await createFixture();
  const { send } = await fixture.danube.createProducer({ topic, partitions, dispatch: "reliable", route: () => 0 });
  for (const text of ["a", "b", "c"]) {
    await send(text);
  }
  const seek = (...args: string[]) => run(["subscriptions", "seek", ...args, "--admin", fixture.broker.adminUrl]);
  return { ...fixture, seek };
}

test.each([
  ["beginning", 0, "a"],
  ["1h", 0, "a"],
  ["2", 2, "c"],
  ["next", 3, "d"],
])("subscriptions seek moves the cursor to %s", async (position, offset, first) => {
  const { broker, danube, seek } = await start();
  expect(await seek(topic, "billing", position)).toEqual({
    code: 0,
    stdout: `billing of ${topic}: moved to offset ${offset}\n`,
    stderr: "",
  });
  await broker.publish(topic, "d");
  expect(await texts(await danube.subscribe(billing), 1)).toEqual([first]);
});

test("subscriptions seek reports each partition, and accepts an offset only for a single one", async () => {
  const { seek } = await start(2);
  expect(JSON.parse((await seek(topic, "billing", "next", "--json")).stdout)).toEqual([
    { subscription: "billing", topic: `${topic}-part-0`, offset: 3 },
    { subscription: "billing", topic: `${topic}-part-1`, offset: 0 },
  ]);
  expect(await seek(topic, "billing", "1")).toMatchObject({ code: 1, stderr: expect.stringContaining("-part-0") });
  expect((await seek(`${topic}-part-0`, "billing", "1")).stdout).toBe(
    `billing of ${topic}-part-0: moved to offset 1\n`,
  );
});

test("subscriptions seek moves nothing if the position is invalid", async () => {
  const { broker, seek } = await start();
  expect(await seek(topic, "billing", "yesterday")).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining("POSITION must be beginning, next,"),
  });
  expect(broker.calls("SeekSubscription")).toBe(0);
});
