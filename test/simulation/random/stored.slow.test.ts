import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import { check, describe } from "./check.ts";
import { expectedFailures } from "./expected-failures.ts";
import type { Scenario } from "./scenario.ts";

const folder = new URL("scenarios/", import.meta.url);
const names = readdirSync(folder).map((file) => basename(file, ".json"));
const load = (name: string): Scenario => JSON.parse(readFileSync(new URL(`${name}.json`, folder), "utf8"));

test.each(names.filter((name) => !Object.hasOwn(expectedFailures, name)))("the bug %s stays fixed", async (name) => {
  expect(describe((await check(load(name))).violations)).toEqual([]);
});

for (const name of Object.keys(expectedFailures)) {
  test(`the expected failure ${name} still occurs`, async () => {
    const result = await check(load(name));
    expect(describe(result.violations)).toEqual([]);
    expect([...result.expectedFailures.keys()], "if the bug is fixed, remove it from expected-failures.ts").toContain(
      name,
    );
  });
}
