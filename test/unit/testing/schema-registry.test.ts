import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Fixture, failure, integer, object, startFixture, text } from "./registry.ts";

// Expected values are the responses of a real Danube 0.23.0 to the same calls.

let fixture: Fixture;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

const user = object({ name: text }, ["name"]);

describe("versions", () => {
  test("assigns one ID per subject and reuses the version of an identical schema", async () => {
    const first = await fixture.register("versions", "json_schema", user);
    expect(first).toMatchObject({ version: 1, isNewVersion: true });
    const { schemaId } = first;
    const reregistered = await fixture.register(
      "versions",
      "json_schema",
      '{"required":["name"],"properties":{"name":{"type":"string"}},"type":"object"}',
    );
    expect(reregistered).toMatchObject({ schemaId, version: 1, isNewVersion: false });
    const extended = object({ name: text, age: integer }, ["name"]);
    expect(await fixture.register("versions", "json_schema", extended)).toMatchObject({
      schemaId,
      version: 2,
      isNewVersion: true,
    });
    expect((await fixture.register("versions-2", "json_schema", user)).schemaId).toBe(schemaId + 1n);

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
    const subject = "nothing";
    for (const call of [
      () => registry.getLatestSchema({ subject }),
      () => registry.getSchema({ subject, version: 1 }),
      () => registry.listVersions({ subject }),
      () => fixture.compatible(subject, "json_schema", "{}"),
      () => registry.setCompatibilityMode({ subject, compatibilityMode: "full" }),
      () => registry.deleteSchemaVersion({ subject, version: 1 }),
      () => registry.deleteSubject({ subject }),
    ]) {
      expect(await failure(call())).toEqual([Code.NotFound, "subject 'nothing' not found"]);
    }
    expect(await failure(registry.getSchema({ schemaId: 999n }))).toEqual([Code.NotFound, "schema id 999 not found"]);
    const { schemaId } = await fixture.register("there", "string");
    const noVersion = [Code.NotFound, "version 2 of subject 'there' not found"];
    expect(await failure(registry.getSchema({ schemaId, version: 2 }))).toEqual(noVersion);
    expect(await failure(registry.deleteSchemaVersion({ subject: "there", version: 2 }))).toEqual(noVersion);
    const noMode = [Code.InvalidArgument, "invalid compatibility mode 'FULL'; use none, backward, forward, or full"];
    expect(await failure(registry.setCompatibilityMode({ subject, compatibilityMode: "FULL" }))).toEqual(noMode);
    expect(await failure(fixture.compatible(subject, "string", "", "FULL"))).toEqual(noMode);
  });

  test("lists the subjects that have an active version, by name", async () => {
    await using other = await startFixture();
    await other.registry.registerSchema({ subject: "b", schemaType: "string", tags: ["x"] });
    await other.register("a", "number");
    await other.registry.setCompatibilityMode({ subject: "a", compatibilityMode: "full" });
    await other.register("c", "bytes");
    await other.registry.deleteSubject({ subject: "c" });
    expect((await other.registry.listSubjects({})).subjects).toMatchObject([
      { subject: "a", schemaType: "number", latestVersion: 1, compatibilityMode: "full", schemaId: 2n, tags: [] },
      { subject: "b", schemaType: "string", compatibilityMode: "backward", schemaId: 1n, tags: ["x"] },
    ]);
  });
});

describe("subject names", () => {
  test.each(["a.b_c:é", "x".repeat(255)])("accepts %s", async (subject) => {
    expect(await fixture.register(subject, "string")).toMatchObject({ version: 1 });
  });

  test.each([
    ["", "must not be empty"],
    ["é".repeat(128), "is longer than 255 bytes"],
    ["_a", "must not start with '_' (reserved)"],
    ["a/b", "must not contain '/' or '..'"],
    ["a..b", "must not contain '/' or '..'"],
    ["a\u00a0b", "must not contain whitespace or control characters"],
    ["a\u007fb", "must not contain whitespace or control characters"],
  ])("rejects %j", async (subject, problem) => {
    const expected = [Code.InvalidArgument, `invalid subject '${subject}': ${problem}`];
    expect(await failure(fixture.register(subject, "string"))).toEqual(expected);
  });
});

describe("deletes", () => {
  /** Registers two versions. */
  async function prepare(subject: string): Promise<bigint> {
    await fixture.register(subject, "avro", '"int"');
    return (await fixture.register(subject, "avro", '"long"')).schemaId;
  }

  test("a soft-deleted version can be read only by its number, which is not reused", async () => {
    const [{ registry }, subject] = [fixture, "soft"];
    const schemaId = await prepare(subject);
    for (const _ of ["first", "repeated"]) {
      const { message } = await registry.deleteSchemaVersion({ subject, version: 2 });
      expect(message).toBe("version 2 of 'soft' soft-deleted");
    }
    expect(await registry.getSchema({ schemaId, version: 2 })).toMatchObject({ version: 2 });
    expect(await registry.getSchema({ subject, version: 2 })).toMatchObject({ version: 2 });
    expect(await registry.getSchema({ schemaId })).toMatchObject({ version: 1 });
    expect((await registry.listVersions({ subject })).versions).toMatchObject([{ version: 1 }]);
    expect(await fixture.register(subject, "avro", '"long"')).toMatchObject({ version: 3, isNewVersion: true });
  });

  test("any schema revives a soft-deleted subject, which keeps its ID and its mode", async () => {
    const [{ registry }, subject] = [fixture, "revived"];
    const schemaId = await prepare(subject);
    await registry.setCompatibilityMode({ subject, compatibilityMode: "full" });
    await registry.deleteSubject({ subject });
    const expected = [Code.NotFound, "subject 'revived' has no active versions"];
    expect(await failure(registry.getLatestSchema({ subject }))).toEqual(expected);
    expect((await registry.listVersions({ subject })).versions).toEqual([]);
    expect(await fixture.compatible(subject, "string", "")).toEqual([]);
    await fixture.register(subject, "string");
    const revived = { schemaId, version: 3, schemaType: "string", compatibilityMode: "full" };
    expect(await registry.getLatestSchema({ subject })).toMatchObject(revived);
    expect(await registry.getSchema({ schemaId, version: 1 })).toMatchObject({ schemaType: "avro" });
  });

  test("a permanent delete frees the newest number, and finally the subject's name", async () => {
    const [{ registry }, subject] = [fixture, "permanent"];
    const remove = (version: number) => registry.deleteSchemaVersion({ subject, version, permanent: true });
    const schemaId = await prepare(subject);
    expect((await remove(2)).message).toBe("version 2 of 'permanent' removed");
    expect(await fixture.register(subject, "avro", '"double"')).toMatchObject({ schemaId, version: 2 });
    await remove(1);
    expect((await remove(2)).message).toContain("it was the last version, so the subject and its schema id are gone");
    expect(await prepare(subject)).toBe(schemaId + 1n);
    await registry.deleteSubject({ subject, permanent: true });
    expect((await failure(registry.getSchema({ schemaId: schemaId + 1n, version: 1 })))[0]).toBe(Code.NotFound);
  });

  test("only a permanent delete can be forced", async () => {
    const expected = [Code.InvalidArgument, "force applies only to a permanent delete"];
    expect(await failure(fixture.registry.deleteSubject({ subject: "a", force: true }))).toEqual(expected);
    expect(await failure(fixture.registry.deleteSchemaVersion({ subject: "a", force: true }))).toEqual(expected);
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
