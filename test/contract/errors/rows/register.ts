import { Code } from "@connectrpc/connect";
import type { RegisterOptions } from "@danube-messaging/client";
import type { RegisterSchemaRequest } from "../../../../gen/danube_schema/schema_registry_pb.ts";
import { prepareCall } from "../calls.ts";
import type { ErrorRow, Provoke, Rpc } from "../row.ts";
import { changed } from "../wire.ts";
import { incompatible, json, rejected, transient } from "./shared.ts";

// RegisterSchema. Every failure inside the registry is INTERNAL "Failed to …: …".

const registering = (options: RegisterOptions, before?: RegisterOptions): Provoke => {
  return async (context) => {
    const subject = context.subject();
    if (before) {
      await context.other().schemas.register(subject, before);
    }
    return { result: context.connect().schemas.register(subject, options), passes: false };
  };
};

const register: readonly Rpc[] = ["RegisterSchema"];

export const registerRows: ErrorRow[] = [
  {
    id: "register-incompatible",
    rpcs: register,
    when: "the new version is incompatible with the latest version",
    status: Code.Internal,
    message: "Failed to register schema: Schema is not compatible with subject '…' (mode: Backward): …",
    ...incompatible,
    provoke: registering(
      json('{"properties":{"a":{"type":"number"}}}'),
      json('{"properties":{"a":{"type":"string"}}}'),
    ),
  },
  {
    id: "register-other-type",
    rpcs: register,
    when: "the new version has a different schema type",
    status: Code.Internal,
    message:
      "Failed to register schema: Schema is not compatible with subject '…' (mode: Backward): Schema types must match …",
    ...incompatible,
    provoke: registering({ type: "string" }, json("{}")),
  },
  {
    id: "register-type",
    rpcs: ["RegisterSchema", "CheckCompatibility"],
    when: "the schema type is unknown (`register` and `check` normally throw a TypeError first)",
    status: Code.Internal,
    message: "Failed to …: Unknown schema type: xml",
    ...rejected,
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [changed<RegisterSchemaRequest>(rpc, (request) => (request.schemaType = "xml"))]),
  },
  {
    id: "register-avro",
    rpcs: register,
    when: "the Avro definition is invalid",
    status: Code.Internal,
    message: "Failed to register schema: Invalid Avro schema: …",
    ...rejected,
    provoke: registering({ type: "avro", definition: "{}" }),
  },
  {
    id: "register-avro-name",
    rpcs: register,
    when: "the Avro definition has an invalid name, and the broker's handler crashes",
    status: Code.Canceled,
    message: "…",
    error: { code: "UNAVAILABLE" },
    recovery: "few",
    provoke: async (context, rpc) => ({
      ...(await registering({ type: "avro", definition: '{"type":"record","name":"a-b","fields":[]}' })(context, rpc)),
      // After a call without a response, the client tries the other seeds.
      calls: context.urls.length,
    }),
    onDemand: "invalid names are rejected without a crash",
  },
  {
    id: "register-json",
    rpcs: register,
    when: "the JSON Schema is not valid JSON",
    status: Code.Internal,
    message: "Failed to register schema: Invalid JSON in schema: …",
    ...rejected,
    provoke: registering(json("{")),
  },
  {
    id: "register-json-schema",
    rpcs: register,
    when: "the definition is valid JSON but not a valid JSON Schema",
    status: Code.Internal,
    message: "Failed to register schema: Invalid JSON Schema: …",
    ...rejected,
    provoke: registering(json('{"type":7}')),
  },
  {
    id: "register-utf8",
    rpcs: register,
    when: "the definition is not valid UTF-8 (`register` accepts only strings)",
    status: Code.Internal,
    message: "Failed to register schema: Invalid UTF-8 in … schema: …",
    ...rejected,
    async provoke(context) {
      const bytes = new Uint8Array([0xff]);
      const tamper = changed<RegisterSchemaRequest>("RegisterSchema", (request) => (request.schemaDefinition = bytes));
      const { schemas } = context.connect([tamper]);
      return { result: schemas.register(context.subject(), json("{}")), passes: false };
    },
  },
  {
    id: "register-unseen",
    rpcs: register,
    when: "a new schema version has not replicated to the broker after 2 s",
    status: Code.Internal,
    message:
      "Failed to register schema: Timed out waiting for local schema metadata for subject '…' to reach version …",
    ...transient,
    embeddedOnlyReason: "requires a very slow cluster",
    onDemand: "all brokers share one metadata store",
  },
  {
    id: "register-overtaken",
    rpcs: register,
    when: "a new schema version is overwritten before the broker reads it back",
    status: Code.Internal,
    message: "Version not found after registration",
    ...transient,
    embeddedOnlyReason: "not observed in 1,280 registrations by eight concurrent clients",
    onDemand: "calls are handled sequentially",
  },
];
