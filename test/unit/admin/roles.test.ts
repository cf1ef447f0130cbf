import { expect, test } from "vitest";
import { createAdminBindings, createAdminRoles } from "../../../src/admin/access.ts";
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

test("roles.put keeps the protection of a system role, and gives none to its copy", async () => {
  const builtIn = { name: "built-in", permissions: ["Lookup" as const], system: true };
  const written: unknown[] = [];
  const call = async (_: unknown, { role }: { role?: unknown }) => (role ? written.push(role) : { roles: [builtIn] });
  const roles = createAdminRoles({ call } as never);
  await roles.put(builtIn);
  await roles.put({ ...builtIn, name: "copy" });
  expect(written).toEqual([builtIn, { ...builtIn, name: "copy", system: false }]);
});

test.each([
  ["cluster", "", {}],
  ["namespace", "shop", { namespace: "shop" }],
  ["topic", "/shop/orders", { resource: "/shop/orders" }],
  ["schema_subject", "orders-value", { resource: "orders-value" }],
  ["edge", "factory", { scope: "edge", resource: "factory" }],
  ["edge", "", { scope: "edge", resource: "" }],
  ["namespace", "", { scope: "namespace", resource: "" }],
  ["topic", "orders-value", { scope: "topic", resource: "orders-value" }],
  ["cluster", "shop", { scope: "cluster", resource: "shop" }],
])("a binding with the scope %s and the resource '%s' is put back unchanged", async (scope, resourceName, shown) => {
  const stored = { id: "b", principalName: "web", principalType: "user", roleNames: ["r"], scope, resourceName };
  const written: unknown[] = [];
  const call = async (_: unknown, { binding }: { binding?: unknown }) =>
    binding ? written.push(binding) : { bindings: [stored] };
  const bindings = createAdminBindings({ call } as never);
  const listed = await bindings.list();
  expect(listed).toEqual([{ id: "b", principal: "web", principalType: "user", roles: ["r"], ...shown }]);
  await Promise.all(listed.map(bindings.put));
  expect(written).toEqual([stored]);
});

test("the last administrator's role and binding cannot be deleted", async () => {
  const { admin } = await createFixture();
  const refusal = { code: "PERMISSION_DENIED", retryable: false };
  await admin.roles.put({ name: "admin", permissions: ["ManageCluster"] });
  await admin.bindings.put({ id: "ada", principal: "ada", roles: ["admin"] });
  await expect(admin.bindings.delete({ id: "ada" })).rejects.toMatchObject(refusal);
  await admin.bindings.put({ id: "bob", principal: "bob", roles: ["admin"] });
  await expect(admin.roles.delete("admin")).rejects.toMatchObject(refusal);
  expect(await admin.bindings.delete({ id: "ada" })).toBe(true);
});
