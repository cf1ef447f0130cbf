import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { objectOf, recordOf } from "./support.ts";

const jsonText = `{ "type": "object",  "properties": {"name": {"type": "string"}} }`;

/** `danube.schemas`: subjects and their versions. */
export const registryCases: Case[] = [
  {
    name: "registers and retrieves a schema of every type",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const avroText = JSON.stringify(recordOf({ name: "name", type: "string", doc: "kept" }));
      const kinds = [
        { type: "json_schema", definition: jsonText },
        { type: "avro", definition: avroText },
        { type: "string", definition: "" },
        { type: "number", definition: "" },
        { type: "bytes", definition: "" },
      ] as const;
      const ids = new Set<bigint>();
      for (const { type, definition } of kinds) {
        const registration = await schemas.register(subject(type), { type, definition });
        const { schemaId, fingerprint } = registration;
        equal(registration, { schemaId, version: 1, isNewVersion: true, fingerprint });
        ok(fingerprint !== "", "a fingerprint");
        ids.add(schemaId);
        const latest = await schemas.latest(subject(type));
        equal([latest.subject, latest.schemaId, latest.version], [subject(type), schemaId, 1]);
        equal([latest.type, latest.definition, latest.fingerprint], [type, definition, fingerprint]);
      }
      equal(ids.size, kinds.length, "distinct schema IDs");
    },
  },
  {
    name: "stores the description, author, tags and creation time of a schema version",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const metadata = { description: "Grüße", createdBy: "the suite", tags: ["a", "b c"] };
      const before = Math.floor(Date.now() / 1_000) * 1_000;
      await schemas.register(subject(), { type: "json_schema", definition: {}, ...metadata });
      const latest = await schemas.latest(subject());
      equal(
        [latest.description, latest.createdBy, latest.tags],
        [metadata.description, metadata.createdBy, metadata.tags],
      );
      ok(latest.createdAtMs >= before && latest.createdAtMs <= Date.now() + 1_000, `now, got ${latest.createdAtMs}`);
      await schemas.register(subject("bare"), { type: "bytes" });
      const bare = await schemas.latest(subject("bare"));
      equal([bare.description, bare.createdBy, bare.tags, bare.compatibility], ["", "danube-js", [], "backward"]);
      const [version] = await schemas.versions(subject());
      const { schemaId, fingerprint, createdAtMs } = latest;
      const { description, createdBy } = metadata;
      equal(version, { version: 1, schemaId, description, createdAtMs, createdBy, fingerprint });
    },
  },
  {
    name: "creates a new schema version only for a new definition",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const type = "json_schema";
      const register = (definition: object | string) => schemas.register(subject(), { type, definition });
      const first = await register(jsonText);
      const second = await register(objectOf({ "name?": "string", "email?": "string" }));
      equal([second.schemaId, second.version, second.isNewVersion], [first.schemaId, 2, true]);
      // Whitespace and property order are ignored.
      const reregistered = await register(`{"properties": {"name": {"type": "string"}}, "type": "object"}`);
      equal(reregistered, { ...first, isNewVersion: false });
      equal((await schemas.latest(subject())).version, 2);
      equal(
        (await schemas.versions(subject())).map(({ version, fingerprint }) => [version, fingerprint]),
        [
          [1, first.fingerprint],
          [2, second.fingerprint],
        ],
      );
    },
  },
  {
    name: "bytes, string and number subjects never have more than one version",
    async run({ connect, subject }) {
      const { schemas } = connect();
      for (const type of ["bytes", "string", "number"] as const) {
        await schemas.register(subject(type), { type });
        const reregistered = await schemas.register(subject(type), { type });
        equal([reregistered.version, reregistered.isNewVersion], [1, false], type);
        equal(await codeOf(schemas.register(subject(type), { type, definition: "x" })), "SCHEMA_REJECTED", type);
      }
    },
  },
  {
    name: "registry calls fail with SCHEMA_NOT_FOUND for an unknown subject",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const missing = subject("missing");
      for (const [label, call] of Object.entries({
        latest: () => schemas.latest(missing),
        versions: () => schemas.versions(missing),
        setCompatibility: () => schemas.setCompatibility(missing, "full"),
        check: () => schemas.check(missing, { type: "string" }),
        delete: () => schemas.delete(missing, 1),
        deleteSubject: () => schemas.deleteSubject(missing),
      })) {
        equal(await codeOf(call()), "SCHEMA_NOT_FOUND", label);
      }
    },
  },
  {
    name: "schemas.get() finds a schema by ID",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const type = "json_schema";
      const { schemaId } = await schemas.register(subject(), { type, definition: jsonText });
      const first = await schemas.latest(subject());
      equal(await schemas.get(schemaId), first, "by ID");
      equal(await schemas.get(schemaId, 1), first, "by ID and version");
      await schemas.register(subject(), { type, definition: objectOf({ "name?": "string", "email?": "string" }) });
      equal(await schemas.get(schemaId), await schemas.latest(subject()), "the latest by ID");
      equal((await schemas.get(schemaId, 1)).definition, jsonText);
      equal(await codeOf(schemas.get(2n ** 63n)), "SCHEMA_NOT_FOUND", "unknown ID");
      equal(await codeOf(schemas.get(schemaId, 3)), "SCHEMA_NOT_FOUND", "version");
    },
  },
  {
    name: "concurrently registered subjects get distinct schema IDs",
    async run({ urls, connect, subject }) {
      const subjects = Array.from({ length: 12 }, (_, i) => subject(`at-once-${i}`));
      const clients = urls.map((url) => connect({ brokers: url }));
      const register = (name: string, i: number) =>
        clients[i % clients.length]?.schemas.register(name, { type: "string" });
      const registered = await Promise.all(subjects.map(register));
      equal(new Set(registered.map((entry) => entry?.schemaId)).size, subjects.length, "distinct schema IDs");
    },
  },
  {
    name: "rejects an invalid schema definition with SCHEMA_REJECTED",
    async run({ connect, subject }) {
      const { schemas } = connect();
      for (const [type, definition] of [
        ["avro", "{}"],
        ["avro", { type: "record", name: "Row" }],
        ["avro", "nonsense"],
        ["json_schema", "{"],
        ["json_schema", { type: "no such type" }],
        ["json_schema", { description: "x".repeat(256 * 1024) }],
      ] as const) {
        equal(await codeOf(schemas.register(subject(), { type, definition })), "SCHEMA_REJECTED", String(definition));
      }
      equal(await codeOf(schemas.latest(subject())), "SCHEMA_NOT_FOUND");
    },
  },
  {
    name: "schemas.setCompatibility() changes the compatibility mode for later versions",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const type = "json_schema";
      const next = objectOf({ other: "string" });
      await schemas.register(subject(), { type, definition: objectOf({ id: "integer" }) });
      equal(await codeOf(schemas.register(subject(), { type, definition: next })), "SCHEMA_INCOMPATIBLE");
      for (const compatibility of ["forward", "full", "backward", "none"] as const) {
        await schemas.setCompatibility(subject(), compatibility);
        equal((await schemas.latest(subject())).compatibility, compatibility);
      }
      equal((await schemas.register(subject(), { type, definition: next })).version, 2);
    },
  },
  {
    name: "schemas.subjects() lists each subject with its latest version",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const [long, short] = [subject("orders-eu"), subject("orders")];
      const { schemaId } = await schemas.register(long, { type: "avro", definition: recordOf(), tags: ["old"] });
      const definition = recordOf({ name: "id", type: "int", default: 0 });
      await schemas.register(long, { type: "avro", definition, tags: ["new"] });
      await schemas.setCompatibility(long, "full");
      const { schemaId: shortId } = await schemas.register(short, { type: "number" });
      const subjects = await schemas.subjects();
      const names = subjects.map((entry) => entry.subject);
      equal(names, [...new Set(names)].sort(), "the order");
      equal(
        subjects.filter((entry) => entry.subject.startsWith(short)),
        [
          {
            subject: short,
            schemaId: shortId,
            type: "number",
            latestVersion: 1,
            compatibility: "backward",
            tags: [],
          },
          { subject: long, schemaId, type: "avro", latestVersion: 2, compatibility: "full", tags: ["new"] },
        ],
      );
    },
  },
  {
    name: "schemas.delete() hides a version, but keeps its number and definition",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const type = "json_schema";
      const { schemaId } = await schemas.register(subject(), { type, definition: objectOf({ id: "string" }) });
      const definition = JSON.stringify(objectOf({ id: "string", "name?": "string" }));
      await schemas.register(subject(), { type, definition });
      const remainingVersions = async () => (await schemas.versions(subject())).map(({ version }) => version);
      await schemas.delete(subject(), 2);
      await schemas.delete(subject(), 2);
      equal([await remainingVersions(), (await schemas.latest(subject())).version], [[1], 1]);
      equal((await schemas.get(schemaId, 2)).definition, definition);
      equal(await codeOf(schemas.delete(subject(), 7)), "SCHEMA_NOT_FOUND");
      await schemas.register(subject(), { type, definition });
      equal(await remainingVersions(), [1, 3]);
    },
  },
  {
    name: "schemas.deleteSubject() hides a subject until it is registered again, with any type",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const { schemaId } = await schemas.register(subject(), { type: "json_schema", definition: jsonText });
      await schemas.deleteSubject(subject());
      equal(await codeOf(schemas.latest(subject())), "SCHEMA_NOT_FOUND");
      equal(await schemas.versions(subject()), []);
      ok(
        (await schemas.subjects()).every((entry) => entry.subject !== subject()),
        "the subject not to be listed",
      );
      const restored = await schemas.register(subject(), { type: "string" });
      equal([restored.schemaId, restored.version], [schemaId, 2]);
      equal((await schemas.get(schemaId, 1)).definition, jsonText);
    },
  },
  {
    name: "a definition that looks like the record of an old registry is returned unchanged",
    async run({ connect, subject }) {
      const { schemas } = connect();
      const { fingerprint } = await schemas.register(subject("inner"), { type: "json_schema", definition: {} });
      const definition = JSON.stringify({ JsonSchema: { raw_schema: "{}", fingerprint } });
      await schemas.register(subject(), { type: "json_schema", definition });
      equal((await schemas.latest(subject())).definition, definition);
    },
  },
  {
    name: "registry calls skip an unreachable seed broker",
    async run({ urls, refusing: [unreachable], connect, subject }) {
      const { schemas } = connect({ brokers: [unreachable, ...urls] });
      await schemas.register(subject(), { type: "string" });
    },
  },
];

/** Registry calls that never reach a broker. */
export const registryCallCases: Case[] = [
  {
    name: "registry calls fail with TIMEOUT if no seed broker is reachable",
    async run({ urls, refusing: [unreachable], connect, subject }) {
      const offlineClient = connect({ brokers: unreachable, createTimeoutMs: 1_500 });
      const error = await rejection(offlineClient.schemas.latest(subject()));
      equal((error as { code?: string }).code, "TIMEOUT");
      equal((error.cause as { code?: string }).code, "UNAVAILABLE");
      const danube = connect({ brokers: urls });
      await danube.ready();
      await danube.close();
      equal(await codeOf(danube.schemas.latest(subject())), "CLOSED");
    },
  },
  {
    name: "registry methods reject invalid arguments with a TypeError",
    async run({ refusing: [unreachable], connect }) {
      const { schemas } = connect({ brokers: unreachable });
      const invalidCases: [string, () => Promise<unknown>][] = [
        ["subject", () => schemas.register("shop/orders", { type: "string" })],
        ["subject", () => schemas.deleteSubject("_orders")],
        ["subject", () => schemas.latest("")],
        ["type", () => schemas.register("s", { type: "json" as "json_schema" })],
        ["definition", () => schemas.register("s", { type: "avro" })],
        ["tags[1]", () => schemas.register("s", { type: "string", tags: ["a", 1 as never] })],
        ["schemaId", () => schemas.get(1 as never)],
        ["version", () => schemas.get(1n, 0)],
        ["version", () => schemas.delete("s", 0.5)],
        ["compatibility", () => schemas.setCompatibility("s", "BACKWARD" as "backward")],
        ["compatibility", () => schemas.check("s", { type: "string", compatibility: "all" as "full" })],
        ["policy", () => schemas.validationPolicy("/default/t", { policy: "strict" as "enforce" })],
        [
          "payloadValidation",
          () => schemas.validationPolicy("/default/t", { policy: "warn", payloadValidation: 1 as never }),
        ],
        ["subject", () => schemas.configureTopic("/default/t", { policy: "warn" } as never)],
        ["topic", () => schemas.topicConfig("no spaces")],
      ];
      for (const [option, call] of invalidCases) {
        const error = await rejection(call());
        ok(error instanceof TypeError, `a TypeError for ${option}, got ${error.name}: ${error.message}`);
        ok(error.message.includes(`"${option}"`), `"${option}" to be named in: ${error.message}`);
      }
    },
  },
];
