import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Fixture, failure, integer, object, record, startFixture, text } from "./registry.ts";

// Scenarios from the broker's tests (schema_compatibility.rs), with the responses of a real Danube 0.15.1.

let fixture: Fixture;
let count = 0;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

/** A subject with a first version. */
async function subjectOf(type: string, definition: unknown, mode?: string): Promise<string> {
  const subject = `subject-${count++}`;
  await fixture.register(subject, type, definition);
  if (mode !== undefined) {
    const message = `Set compatibility mode to ${mode} for subject ${subject}`;
    const set = await fixture.registry.setCompatibilityMode({ subject, compatibilityMode: mode });
    expect(set).toMatchObject({ success: true, message });
  }
  return subject;
}

const expectedError = (subject: string, mode: string, reason: string): [number, string] => [
  Code.Internal,
  `Failed to register schema: Schema is not compatible with subject '${subject}' (mode: ${mode}): ${reason}`,
];

describe("json", () => {
  const name = object({ name: text }, ["name"]);

  test("backward: allows adding an optional field", async () => {
    const subject = await subjectOf("json", name, "backward");
    expect(await fixture.register(subject, "json", object({ name: text, email: text }, ["name"]))).toMatchObject({
      version: 2,
    });
  });

  test("backward: rejects removing a required field", async () => {
    const subject = await subjectOf("json", object({ name: text, age: integer }, ["name", "age"]), "backward");
    const reason = "Backward incompatible: removed required field 'age'";
    expect(await failure(fixture.register(subject, "json", name))).toEqual(expectedError(subject, "Backward", reason));
  });

  test("defaults to backward compatibility and reports every incompatibility", async () => {
    const subject = await subjectOf("json", object({ a: text, b: integer, c: text }, ["a"]));
    const reason = [
      "Backward incompatible: removed required field 'a'",
      "Backward incompatible: made optional field 'b' required",
      "Backward incompatible: changed type of field 'b'",
    ];
    const next = object({ b: text, c: text }, ["b"]);
    expect(await failure(fixture.register(subject, "json", next))).toEqual(
      expectedError(subject, "Backward", reason.join("; ")),
    );
    expect(await fixture.compatible(subject, "json", next)).toEqual(reason);
  });

  test("backward: allows adding a required field and removing a type constraint", async () => {
    const subject = await subjectOf("json", name);
    expect(await fixture.compatible(subject, "json", object({ name: {}, age: integer }, ["name", "age"]))).toEqual([]);
  });

  test("forward: allows removing an optional field", async () => {
    const subject = await subjectOf("json", object({ name: text, nickname: text }, ["name"]), "forward");
    await fixture.register(subject, "json", name);
  });

  test("forward: rejects adding a required field", async () => {
    const subject = await subjectOf("json", name, "forward");
    const reason = "Forward incompatible: added new required field 'email'";
    const next = object({ name: text, email: text }, ["name", "email"]);
    expect(await failure(fixture.register(subject, "json", next))).toEqual(expectedError(subject, "Forward", reason));
  });

  test("full: checks backward compatibility, then forward compatibility", async () => {
    const subject = await subjectOf("json", object({ id: integer, name: text }, ["id", "name"]), "FULL");
    const next = object({ id: integer, name: text, description: text }, ["id", "name"]);
    expect(await fixture.register(subject, "json", next)).toMatchObject({ version: 2 });
    const missingField = object({ id: integer, extra: text }, ["id", "extra"]);
    const reason = "Backward incompatible: removed required field 'name'";
    expect(await failure(fixture.register(subject, "json", missingField))).toEqual(
      expectedError(subject, "Full", reason),
    );
    expect(
      await fixture.compatible(
        subject,
        "json",
        object({ id: integer, name: text, more: text }, ["id", "name", "more"]),
      ),
    ).toEqual(["Forward incompatible: added new required field 'more'"]);
  });

  test("none: allows any change, including a change of schema type", async () => {
    const subject = await subjectOf("json", name, "None");
    await fixture.register(subject, "json", object({ age: integer }, ["age"]));
    expect(await fixture.register(subject, "string")).toMatchObject({ version: 3 });
  });

  test("CheckCompatibility uses the requested mode instead of the subject's mode", async () => {
    const subject = await subjectOf("json", object({ id: integer }, ["id"]), "backward");
    const next = object({ name: text }, ["name"]);
    expect(await fixture.compatible(subject, "json", next)).toEqual([
      "Backward incompatible: removed required field 'id'",
    ]);
    expect(await fixture.compatible(subject, "json", next, "Forward")).toEqual([
      "Forward incompatible: added new required field 'name'",
    ]);
    expect(await fixture.compatible(subject, "json", next, "none")).toEqual([]);
    // An unknown mode is ignored.
    expect(await fixture.compatible(subject, "json", next, "sideways")).toHaveLength(1);
    expect(await fixture.registry.getLatestSchema({ subject })).toMatchObject({ version: 1 });
  });

  test("checks compatibility only against the latest schema version", async () => {
    const subject = await subjectOf("json", object({ id: integer }, ["id"]), "none");
    await fixture.register(subject, "json", object({ id: integer, name: text }, ["id"]));
    await fixture.register(subject, "json", object({ id: text, name: text }, ["id"]));
    await fixture.registry.setCompatibilityMode({ subject, compatibilityMode: "full" });
    const next = object({ id: text, name: text, active: { type: "boolean" } }, ["id"]);
    expect(await fixture.register(subject, "json", next)).toMatchObject({ version: 4 });
  });
});

test.each([
  ["string", "bytes"],
  ["json", "avro"],
  ["protobuf", "json"],
])("rejects changing the schema type from %s to %s", async (old, next) => {
  const subject = await subjectOf(old, old === "json" ? "{}" : "message A {}");
  const reason = "Schema types must match (cannot change from Avro to JSON, etc.)";
  const definition = next === "avro" ? '"string"' : "{}";
  expect(await failure(fixture.register(subject, next, definition))).toEqual(
    expectedError(subject, "Backward", reason),
  );
});

test("reuses an existing version with the same fingerprint, even if the schema type differs", async () => {
  const subject = await subjectOf("protobuf", "{}");
  expect(await fixture.register(subject, "json", "{}")).toMatchObject({ version: 1, isNewVersion: false });
});

test("allows any change to a Protobuf schema", async () => {
  const subject = await subjectOf("protobuf", "message A {}", "full");
  expect(await fixture.register(subject, "protobuf", "message B {}")).toMatchObject({ version: 2 });
});

describe("avro", () => {
  const a = { name: "a", type: "string" };
  const [no, notForward] = [
    ["Reader schema cannot read data written with writer schema"],
    ["Old schema cannot read data written with new schema"],
  ];

  test("allows adding a field with a default", async () => {
    const subject = await subjectOf("avro", record([a]), "backward");
    await fixture.register(subject, "avro", record([a, { name: "age", type: "int", default: 0 }]));
  });

  test("rejects adding a field without a default", async () => {
    const subject = await subjectOf("avro", record([a]));
    const next = record([a, { name: "age", type: "int" }]);
    expect(await failure(fixture.register(subject, "avro", next))).toEqual(
      expectedError(subject, "Backward", String(no)),
    );
  });

  test.each<[what: string, old: unknown, next: unknown, backward: string[], forward: string[]]>([
    ["a removed field", record([a, { name: "b", type: "int" }]), record([a]), [], notForward],
    ["a new nullable field", record([a]), record([a, { name: "b", type: ["null", "int"] }]), [], []],
    [
      "a new union field with a default",
      record([a]),
      record([a, { name: "b", type: ["string", "int"], default: "x" }]),
      no,
      [],
    ],
    ["a renamed record", record([a]), record([a], { name: "Other" }), no, notForward],
    ["a changed namespace", record([a]), record([a], { namespace: "n" }), no, notForward],
    // Real broker bugs: it compares field types only if everything else is equal, and then ignores field names.
    ["a renamed field", record([a]), record([{ name: "z", type: "string" }]), [], []],
    ["a changed field type", record([a]), record([{ name: "a", type: "int" }]), [], []],
    ["a union changed to string", ["null", "int"], "string", [], []],
    ["int changed to long", "int", "long", [], notForward],
    ["int changed to float", "int", "float", no, notForward],
    ["float changed to double", "float", "double", [], notForward],
    ["string changed to bytes", "string", "bytes", [], []],
    ["a wider array item type", { type: "array", items: "int" }, { type: "array", items: "long" }, [], notForward],
    ["a changed map value type", { type: "map", values: "int" }, { type: "map", values: "string" }, no, notForward],
    [
      "a new enum symbol",
      { type: "enum", name: "E", symbols: ["A"] },
      { type: "enum", name: "E", symbols: ["A", "B"] },
      no,
      notForward,
    ],
    [
      "a changed fixed size",
      { type: "fixed", name: "F", size: 1 },
      { type: "fixed", name: "F", size: 2 },
      no,
      notForward,
    ],
    ["int changed to date", "int", { type: "int", logicalType: "date" }, no, notForward],
  ])("matches the real broker's compatibility result for %s", async (_name, old, next, backward, forward) => {
    const subject = await subjectOf("avro", JSON.stringify(old));
    expect(await fixture.compatible(subject, "avro", JSON.stringify(next), "backward")).toEqual(backward);
    expect(await fixture.compatible(subject, "avro", JSON.stringify(next), "forward")).toEqual(forward);
    const full = await fixture.compatible(subject, "avro", JSON.stringify(next), "full");
    expect(full).toEqual(backward.length > 0 ? backward : forward);
  });
});
