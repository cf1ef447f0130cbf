import { expect, test } from "vitest";
import { check, describe } from "./check.ts";
import { generate } from "./explore.ts";

// `npm run simulate` explores further, and shrinks what it finds.
test.each(Array.from({ length: 30 }, (_, i) => i + 1))("generated scenario %i keeps the guarantees", async (number) => {
  const { violations } = await check(await generate(number));
  expect(describe(violations), `npm run simulate -- --from ${number} --count 1`).toEqual([]);
});
