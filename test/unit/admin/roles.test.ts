import { expect, test } from "vitest";
import { createFixture } from "../../support/fixture.ts";

test("roles.put accepts a changed role from roles.list", async () => {
  const { admin } = await createFixture();
  const listed = async () => (await admin.roles.list()).filter(({ name }) => name === "support");
  await admin.roles.put({ name: "support", permissions: ["Lookup"] });
  for (const role of await listed()) {
    await admin.roles.put({ ...role, permissions: [...role.permissions, "Consume"] });
  }
  expect(await listed()).toEqual([{ name: "support", permissions: ["Lookup", "Consume"], system: false }]);
});
