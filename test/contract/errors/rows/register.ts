import { Code } from "@connectrpc/connect";
import type { RegisterOptions } from "@danube-messaging/client";
import type { RegisterSchemaRequest } from "../../../../gen/danube_schema/schema_registry_pb.ts";
import { prepareCall } from "../calls.ts";
import type { ErrorRow, Provoke, Rpc } from "../row.ts";
import { changed } from "../wire.ts";
import { incompatible, json, otherDetails, rejected, unsupported } from "./shared.ts";

// Rejected definitions.

const registering = (options: RegisterOptions, before?: RegisterOptions): Provoke => {
  return async (context) => {
    const subject = context.subject();
    if (before) {
      await context.other().schemas.register(subject, before);
    }
    return { result: context.connect().schemas.register(subject, options), passes: false };
  };
};

const modifying = (change: (request: RegisterSchemaRequest) => void): Provoke => {
  return (context, rpc) => prepareCall(context, rpc, [changed(rpc, change)]);
};

const register: readonly Rpc[] = ["RegisterSchema"];

export const registerRows: ErrorRow[] = [
  {
    id: "register-incompatible",
    rpcs: register,
    when: "the new version is incompatible with the latest version",
    status: Code.FailedPrecondition,
    message: "schema is not backward compatible with subject '…': backward incompatible at /: …",
    ...incompatible,
    provoke: registering(json('{"type":"number"}'), json('{"type":"string"}')),
  },
  {
    id: "register-other-type",
    rpcs: register,
    when: "the new version has a different schema type",
    status: Code.FailedPrecondition,
    message: "subject '…' holds json_schema schemas; a string schema cannot be added",
    ...incompatible,
    provoke: registering({ type: "string" }, json("{}")),
  },
  {
    id: "register-subject",
    rpcs: register,
    when: "the subject's name is invalid (`register` normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: "invalid subject 'a/b': must not contain '/' or '..'",
    ...rejected,
    provoke: modifying((request) => (request.subject = "a/b")),
  },
  {
    id: "register-type",
    rpcs: ["RegisterSchema", "CheckCompatibility"],
    when: "the schema type is unknown (`register` and `check` normally throw a TypeError first)",
    status: Code.InvalidArgument,
    message: "unsupported schema type 'xml'; use json_schema, avro, string, number, or bytes",
    ...unsupported,
    provoke: modifying((request) => (request.schemaType = "xml")),
  },
  {
    id: "register-primitive",
    rpcs: register,
    when: "a primitive type has a definition (the client sends none)",
    status: Code.InvalidArgument,
    message: "a string schema takes no definition; send it empty",
    ...rejected,
    provoke: modifying((request) => (request.schemaDefinition = new Uint8Array(1))),
  },
  {
    id: "register-large",
    rpcs: register,
    when: "the definition exceeds 256 KiB",
    status: Code.InvalidArgument,
    message: "schema definition is … bytes; the limit is … bytes",
    ...rejected,
    provoke: registering(json(JSON.stringify({ title: "x".repeat(270_000) }))),
  },
  {
    id: "register-avro",
    rpcs: register,
    when: "the Avro definition is invalid",
    status: Code.InvalidArgument,
    message: "Invalid Avro schema: …",
    ...rejected,
    provoke: registering({ type: "avro", definition: '"nope"' }),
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
    status: Code.InvalidArgument,
    message: "Invalid JSON in schema: …",
    ...rejected,
    provoke: registering(json("{")),
    onDemand: otherDetails,
  },
  {
    id: "register-json-schema",
    rpcs: register,
    when: "the definition is valid JSON but not a valid JSON Schema",
    status: Code.InvalidArgument,
    message: "Invalid JSON Schema: …",
    ...rejected,
    provoke: registering(json('{"type":7}')),
    onDemand: otherDetails,
  },
  {
    id: "register-utf8",
    rpcs: register,
    when: "the definition is not valid UTF-8 (`register` accepts only strings)",
    status: Code.InvalidArgument,
    message: "Invalid UTF-8 in … schema: …",
    ...rejected,
    async provoke(context) {
      const bytes = new Uint8Array([0xff]);
      const tamper = changed<RegisterSchemaRequest>("RegisterSchema", (request) => (request.schemaDefinition = bytes));
      const { schemas } = context.connect([tamper]);
      return { result: schemas.register(context.subject(), json("{}")), passes: false };
    },
    onDemand: otherDetails,
  },
];
