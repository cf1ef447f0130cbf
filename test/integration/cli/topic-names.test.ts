import { expect, test } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

test("the commands accept a topic name without its namespace, and print the full name", async () => {
  const { broker } = await createFixture();
  const danube = async (line: string) => {
    const { code, stdout, stderr } = await run(line.split(" "), "", { DANUBE_URL: broker.adminUrl });
    expect(code, stderr).toBe(0);
    return stdout;
  };
  const topic = "/default/spare-part-orders";
  expect(await danube("topics create spare-part-orders --reliable --partitions 2")).toContain(topic);
  await danube("produce default/spare-part-orders -m a -m b");
  const lines = await danube("consume spare-part-orders --from beginning --until-end --format %t");
  expect(lines).toBe(`${topic}\n${topic}\n`);
  expect(await danube("topics delete /spare-part-orders --yes")).toContain(topic);
  expect(broker.topics()).toEqual([]);
});
