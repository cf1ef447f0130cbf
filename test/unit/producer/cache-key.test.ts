import { expect, test } from "vitest";
import { cacheIn } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

test("a store gets one short ASCII key for each topic, however its name is spelled", async () => {
  const { client } = await createFixture();
  const keys = new Set<string>();
  const danube = client({ cache: cacheIn({ get: (key) => void keys.add(key), put() {} }) });
  const [first, second] = ["𠮷".repeat(150), "𠮸".repeat(150)];
  for (const topic of [first, `/default/${first}`, second]) {
    await danube.createProducer({ topic });
  }
  expect([...keys]).toEqual(Array(2).fill(expect.stringMatching(/^[ -~]{1,250}$/)));
});
