import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import { check, describe } from "./check.ts";
import { expectedFailures } from "./expected-failures/index.ts";
import { plant } from "./planted-bugs.ts";
import type { Scenario } from "./scenario.ts";

const folder = new URL("scenarios/", import.meta.url);
const names = readdirSync(folder).map((file) => basename(file, ".json"));
const load = (name: string): Scenario => JSON.parse(readFileSync(new URL(`${name}.json`, folder), "utf8"));

const fixed = names.filter((name) => !Object.hasOwn(expectedFailures, name));

test.each(fixed)("the bug %s stays fixed", async (name) => {
  expect(describe((await check(load(name))).violations)).toEqual([]);
});

for (const name of Object.keys(expectedFailures)) {
  test(`the expected failure ${name} still occurs`, async () => {
    const result = await check(load(name));
    expect(describe(result.violations)).toEqual([]);
    expect([...result.expectedFailures.keys()], "if the bug is fixed, remove it from expected-failures/").toContain(
      name,
    );
  });
}

test("a vanished replica does not excuse discarded messages", async () => {
  const { history, violations, expectedFailures } = await check(
    load("vanished-replica-keeps-its-keys"),
    await plant("every-fifth-message-is-discarded"),
  );
  const discarded = history.sends
    .map(({ id }) => id)
    .filter(
      (id) => history.consumedAt.has(`service-0 ${id}`) && !history.attempts.some((attempt) => attempt.id === id),
    );

  expect([...expectedFailures.keys()]).toEqual(["vanished-replica-keeps-its-keys"]);
  expect(discarded).not.toEqual([]);
  expect(violations.filter(({ kind }) => kind === "message lost").map(({ send }) => send?.id)).toEqual(discarded);
});

test.each([
  ["busy-replica-keeps-its-messages", "free replica unused"],
  ["paused-consumer-is-removed", "started message moved"],
])("the invariants of handing back find the bug %s", async (bug, kind) => {
  const { violations } = await check(load("long-job-halts-the-other-replicas"), await plant(bug));
  expect(violations.map((violation) => violation.kind)).toContain(kind);
});
