import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import type { ExceptionName } from "../../support/exceptions.ts";
import { check, describe } from "./check.ts";
import { expectedFailures } from "./expected-failures/index.ts";
import { plant } from "./planted-bugs.ts";
import type { Scenario, ServiceSpec } from "./scenario.ts";

const folder = new URL("scenarios/", import.meta.url);
const names = readdirSync(folder).map((file) => basename(file, ".json"));
const load = (name: string): Scenario => JSON.parse(readFileSync(new URL(`${name}.json`, folder), "utf8"));

/** The scenarios of documented limits, each with the exception that it needs. */
const documented: Record<string, ExceptionName> = {
  "takeover-starts-with-a-newer-message": "takeover-starts-with-a-newer-message",
  "creation-shares-lookup-from-before-unload": "a producer is being created when an unload ends",
};
const fixed = names.filter((name) => !Object.hasOwn(documented, name) && !Object.hasOwn(expectedFailures, name));

test.each(fixed)("the bug %s stays fixed", async (name) => {
  expect(describe((await check(load(name))).violations)).toEqual([]);
});

test.each(Object.entries(documented))("the documented limit %s still occurs", async (name, exception) => {
  const { violations, exceptions } = await check(load(name));
  expect(describe(violations)).toEqual([]);
  expect([...exceptions.keys()]).toContain(exception);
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

test.each(["shared", "key-shared"] as const)(
  "a vanished %s replica does not excuse discarded messages",
  async (type) => {
    const { history, violations, expectedFailures } = await check(
      withVanishedReplica(type),
      await plant("every-fifth-message-is-discarded"),
    );
    const discarded = history.sends
      .map(({ id }) => id)
      .filter(
        (id) => history.consumedAt.has(`service-0 ${id}`) && !history.attempts.some((attempt) => attempt.id === id),
      );

    expect([...expectedFailures.keys()]).toEqual([expect.stringMatching(/^vanished-replica/)]);
    expect(discarded).not.toEqual([]);
    expect(violations.filter(({ kind }) => kind === "message lost").map(({ send }) => send?.id)).toEqual(discarded);
  },
);

function withVanishedReplica(type: ServiceSpec["type"]): Scenario {
  const scenario = load("vanished-replica-delays-its-messages");
  return {
    ...scenario,
    publishers: scenario.publishers.map((publisher) => ({ ...publisher, keys: 50 })),
    services: scenario.services.map((service) => ({ ...service, type })),
    // The successor must attach before the vanished replica's messages fill the window.
    events: scenario.events.map((event) => (event.kind === "crash-replica" ? { ...event, forS: 0 } : event)),
  };
}
