import type { Compatibility } from "@danube-messaging/client";
import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case, CaseContext } from "./fixture.ts";
import { objectOf, recordOf } from "./support.ts";

interface Evolution {
  compatibility?: Compatibility;
  type?: "json_schema" | "avro";
  from: object | string;
  /** Definitions that the registry accepts as the next version. */
  accepts?: (object | string)[];
  /** Definitions that the registry rejects, each with a substring of the expected error message. */
  rejects?: [definition: object | string, reason: string][];
}

/** Registers one definition and tests the others against it, each under a separate subject. */
async function evolve({ connect, subject }: CaseContext, evolution: Evolution): Promise<void> {
  const { compatibility, type = "json_schema", from, accepts = [], rejects = [] } = evolution;
  const { schemas } = connect();
  const begin = async (label: string) => {
    const name = subject(`${compatibility}-${label}`);
    await schemas.register(name, { type, definition: from });
    if (compatibility !== undefined) {
      await schemas.setCompatibility(name, compatibility);
    }
    return name;
  };
  for (const [i, definition] of accepts.entries()) {
    const name = await begin(`takes-${i}`);
    const { version, isNewVersion } = await schemas.register(name, { type, definition });
    equal([version, isNewVersion], [2, true], `accepted definition ${i}`);
  }
  for (const [i, [definition, reason]] of rejects.entries()) {
    const name = await begin(`refuses-${i}`);
    const error = await rejection(schemas.register(name, { type, definition }));
    equal((error as { code?: string }).code, "SCHEMA_INCOMPATIBLE", `rejected definition ${i}`);
    ok(error.message.includes(reason), `"${reason}" in: ${error.message}`);
    equal((await schemas.latest(name)).version, 1, `version after rejected definition ${i}`);
  }
}

const person = objectOf({ name: "string", age: "integer", "nick?": "string" });

/** Schema evolution under each compatibility mode. */
export const compatibilityCases: Case[] = [
  {
    name: "backward compatibility allows removing properties and adding optional ones",
    async run(context) {
      const rules = {
        from: person,
        accepts: [
          objectOf({ name: "string", age: "integer", "nick?": "string", "email?": "string" }),
          objectOf({ name: "string", age: "integer" }),
          objectOf({ name: "string", "nick?": "string" }),
        ],
        rejects: [
          [objectOf({ name: "string", age: "integer", nick: "string" }), "'nick'"],
          [objectOf({ name: "string", age: "string", "nick?": "string" }), "/properties/age"],
        ] satisfies Evolution["rejects"],
      };
      await evolve(context, rules);
      await evolve(context, { compatibility: "backward", ...rules });
    },
  },
  {
    name: "forward compatibility allows adding properties and removing optional ones",
    run: (context) =>
      evolve(context, {
        compatibility: "forward",
        from: person,
        accepts: [
          objectOf({ name: "string", age: "integer" }),
          objectOf({ name: "string", age: "integer", email: "string" }),
        ],
        rejects: [
          [objectOf({ name: "string", "nick?": "string" }), "'age'"],
          [objectOf({ name: "integer", age: "integer" }), "/properties/name"],
        ],
      }),
  },
  {
    name: "full compatibility requires both backward and forward compatibility",
    run: (context) =>
      evolve(context, {
        compatibility: "full",
        from: person,
        accepts: [objectOf({ name: "string", age: "integer", "description?": "string" })],
        rejects: [
          [objectOf({ name: "string" }), "'age'"],
          [objectOf({ name: "string", age: "integer", email: "string" }), "'email'"],
        ],
      }),
  },
  {
    name: 'compatibility "none" accepts breaking changes',
    run: (context) =>
      evolve(context, {
        compatibility: "none",
        from: objectOf({ name: "string" }),
        accepts: [objectOf({ age: "integer" }), objectOf({ name: "integer" })],
      }),
  },
  {
    name: "backward compatibility rejects breaking changes to an Avro record",
    run: (context) =>
      evolve(context, {
        compatibility: "backward",
        type: "avro",
        from: recordOf({ name: "name", type: "string" }, { name: "age", type: "int" }),
        accepts: [
          recordOf(
            { name: "name", type: "string" },
            { name: "age", type: "int" },
            { name: "x", type: "int", default: 0 },
          ),
          recordOf({ name: "name", type: "string" }, { name: "email", type: ["null", "string"], default: null }),
          recordOf({ name: "name", type: "string" }),
        ],
        rejects: [
          [
            recordOf({ name: "name", type: "string" }, { name: "age", type: "int" }, { name: "x", type: "int" }),
            "cannot read",
          ],
          [{ ...recordOf({ name: "name", type: "string" }), name: "Other" }, "cannot read"],
          [recordOf({ name: "name", type: "int" }), "cannot read"],
        ],
      }),
  },
  {
    name: "a subject keeps its type in every compatibility mode",
    async run({ connect, subject }) {
      const { schemas } = connect();
      await schemas.register(subject(), { type: "string" });
      await schemas.setCompatibility(subject(), "none");
      equal(await codeOf(schemas.register(subject(), { type: "number" })), "SCHEMA_INCOMPATIBLE");
    },
  },
  {
    name: "checks a new schema version against the latest version only",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const steps: Record<string, string>[] = [
        { id: "integer" },
        { id: "integer", "name?": "string" },
        { id: "integer", "name?": "string", "email?": "string" },
        { id: "integer", "email?": "string" },
        // "name" was a string in version 2, but is absent from the latest version.
        { id: "integer", "email?": "string", "name?": "integer" },
      ];
      for (const [i, properties] of steps.entries()) {
        const definition = objectOf(properties);
        equal((await schemas.register(subject(), { type: "json_schema", definition })).version, i + 1);
      }
    },
  },
  {
    name: "schemas.check() reports every incompatibility without registering a version",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const type = "json_schema";
      await schemas.register(subject(), { type, definition: objectOf({ id: "integer", "name?": "string" }) });
      const compatibleSchema = objectOf({ id: "integer", "name?": "string", "email?": "string" });
      equal(await schemas.check(subject(), { type, definition: compatibleSchema }), { compatible: true, errors: [] });
      const breaking = { type, definition: objectOf({ id: "integer", name: "string", email: "string" }) } as const;
      const { compatible, errors } = await schemas.check(subject(), breaking);
      equal([compatible, errors.length], [false, 2], `two reasons, got ${errors}`);
      ok(
        errors.some((error) => error.includes("'email'")) && errors.some((error) => error.includes("'name'")),
        `${errors}`,
      );
      equal((await schemas.check(subject(), { ...breaking, compatibility: "none" })).compatible, true, "with none");
      equal(
        (await schemas.check(subject(), { ...breaking, compatibility: "forward" })).compatible,
        true,
        "with forward",
      );
      const other = await schemas.check(subject(), { type: "avro", definition: recordOf() });
      equal([other.compatible, other.errors.length], [false, 1], "another type");
      equal((await schemas.versions(subject())).length, 1, "versions");
      equal((await schemas.latest(subject())).compatibility, "backward");
      equal(await codeOf(schemas.check(subject("missing"), breaking)), "SCHEMA_NOT_FOUND");
      equal(await codeOf(schemas.check(subject(), { type, definition: "{" })), "SCHEMA_REJECTED");
    },
  },
];
