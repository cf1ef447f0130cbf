import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Fixture, failure, integer, object, startFixture, text } from "./registry.ts";

// Expected values are the responses of a real Danube 0.15.1 to the same calls.

let fixture: Fixture;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

const user = object({ name: text }, ["name"]);

describe("versions", () => {
  test("assigns one ID per subject and reuses the version of an identical schema", async () => {
    const first = await fixture.register("versions", "json", user);
    expect(first).toMatchObject({ version: 1, isNewVersion: true });
    const { schemaId } = first;
    const reregistered = await fixture.register(
      "versions",
      "json_schema",
      '{"required":["name"],"properties":{"name":{"type":"string"}},"type":"object"}',
    );
    expect(reregistered).toMatchObject({ schemaId, version: 1, isNewVersion: false });
    const extended = object({ name: text, age: integer }, ["name"]);
    expect(await fixture.register("versions", "json", extended)).toMatchObject({
      schemaId,
      version: 2,
      isNewVersion: true,
    });
    expect((await fixture.register("versions 2", "json", user)).schemaId).toBe(schemaId + 1n);

    expect(await fixture.registry.getSchema({ schemaId, version: 1 })).toMatchObject({
      version: 1,
      subject: "versions",
    });
    expect(await fixture.registry.getSchema({ schemaId })).toMatchObject({ version: 2, subject: "versions" });
    const { versions } = await fixture.registry.listVersions({ subject: "versions" });
    expect(versions.map((version) => [version.version, version.schemaId])).toEqual([
      [1, schemaId],
      [2, schemaId],
    ]);
  });

  test("returns the description, creator, tags and creation time", async () => {
    const metadata = { description: "of users", createdBy: "me", tags: ["a", "b"] };
    await fixture.registry.registerSchema({ subject: "notes", schemaType: "string", ...metadata });
    const found = await fixture.registry.getLatestSchema({ subject: "notes" });
    expect(found).toMatchObject(metadata);
    expect(Math.abs(Number(found.createdAt) - Date.now() / 1_000)).toBeLessThan(60);
  });

  test("rejects unknown subjects, IDs, versions and compatibility modes", async () => {
    const { registry } = fixture;
    const notFound = failure(registry.getLatestSchema({ subject: "nothing" }));
    expect(await notFound).toEqual([Code.NotFound, "Schema not found for subject: nothing"]);
    expect(await failure(registry.getSchema({ schemaId: 999n }))).toEqual([
      Code.NotFound,
      "Schema not found for ID: 999",
    ]);
    const { schemaId } = await fixture.register("there", "string");
    expect(await failure(registry.getSchema({ schemaId, version: 2 }))).toEqual([
      Code.NotFound,
      `Schema not found for ID: ${schemaId}`,
    ]);
    expect(await failure(registry.listVersions({ subject: "nothing" }))).toEqual([
      Code.NotFound,
      "Subject not found: nothing",
    ]);
    expect(await failure(fixture.compatible("nothing", "json", "{}"))).toEqual([
      Code.Internal,
      "Failed to check compatibility: Schema metadata not found for subject: nothing",
    ]);
    expect(await failure(registry.setCompatibilityMode({ subject: "nothing", compatibilityMode: "full" }))).toEqual([
      Code.Internal,
      "Failed to set compatibility mode: Schema metadata not found for subject: nothing",
    ]);
    expect(await failure(registry.setCompatibilityMode({ subject: "nothing", compatibilityMode: "fullest" }))).toEqual([
      Code.InvalidArgument,
      "Invalid compatibility mode: fullest",
    ]);
  });

  test("still returns a deleted schema version as the latest version", async () => {
    const { registry } = fixture;
    const { schemaId } = await fixture.register("deleted", "json", user);
    const deleted = { success: true, message: "Deleted version 1 for subject deleted" };
    expect(await registry.deleteSchemaVersion({ subject: "deleted", version: 1 })).toMatchObject(deleted);
    // Deleting succeeds even if the version does not exist.
    expect(await registry.deleteSchemaVersion({ subject: "deleted", version: 1 })).toMatchObject(deleted);
    expect(await failure(registry.getSchema({ schemaId, version: 1 }))).toEqual([
      Code.NotFound,
      `Schema not found for ID: ${schemaId}`,
    ]);
    expect((await registry.listVersions({ subject: "deleted" })).versions).toEqual([]);
    expect(await registry.getLatestSchema({ subject: "deleted" })).toMatchObject({ version: 1 });
    expect(await registry.getSchema({ schemaId })).toMatchObject({ version: 1 });
    expect(await fixture.register("deleted", "json", user)).toMatchObject({ version: 1, isNewVersion: false });
    const next = await fixture.register("deleted", "json", object({ name: text, age: integer }, ["name"]));
    expect(next).toMatchObject({ version: 2, isNewVersion: true });
    expect((await registry.listVersions({ subject: "deleted" })).versions).toMatchObject([{ version: 2 }]);
  });

  test("lists subjects", async () => {
    await using other = await startFixture();
    await other.registry.registerSchema({
      subject: "b",
      schemaType: "json",
      schemaDefinition: new TextEncoder().encode("{}"),
      tags: ["x"],
    });
    await other.register("a", "int");
    await other.registry.setCompatibilityMode({ subject: "a", compatibilityMode: "FULL" });
    await other.register("in/side", "bytes");
    const { subjects } = await other.registry.listSubjects({});
    expect(subjects).toMatchObject([
      {
        subject: "b",
        schemaType: "json_schema",
        latestVersion: 1,
        compatibilityMode: "backward",
        schemaId: 1n,
        tags: ["x"],
      },
      { subject: "a", schemaType: "number", latestVersion: 1, compatibilityMode: "full", schemaId: 2n, tags: [] },
    ]);
  });

  test("ignores a leading slash in a subject name", async () => {
    const { schemaId } = await fixture.register("/slashed", "string");
    expect(await fixture.register("slashed", "string")).toMatchObject({ schemaId, isNewVersion: false });
  });
});

test("injects faults and counts calls by RPC name", async () => {
  await using other = await startFixture();
  other.broker.fault({ rpc: "RegisterSchema", code: Code.Unavailable, message: "not now" });
  expect(await failure(other.register("s", "string"))).toEqual([Code.Unavailable, "not now"]);
  await other.register("s", "string");
  await other.registry.listSubjects({});
  expect(other.broker.calls("RegisterSchema")).toBe(2);
  expect(other.broker.calls("ListSubjects")).toBe(1);
  other.broker.fault({ rpc: "GetLatestSchema", drop: "response" });
  await expect(other.registry.getLatestSchema({ subject: "s" })).rejects.toThrow();
});
