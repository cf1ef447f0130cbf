import { Code } from "@connectrpc/connect";
import type {
  CheckCompatibilityRequest,
  SetCompatibilityModeRequest,
} from "../../../../gen/danube_schema/schema_registry_pb.ts";
import { calls, prepareCall } from "../calls.ts";
import type { ErrorRow } from "../row.ts";
import { changed } from "../wire.ts";
import { missing, rejected, transient } from "./shared.ts";

// Registry RPCs other than RegisterSchema and the topic RPCs. Every failure inside the registry is
// INTERNAL "Failed to …: …".

export const registryRows: ErrorRow[] = [
  {
    id: "registry-other",
    rpcs: ["RegisterSchema", "CheckCompatibility", "DeleteSchemaVersion", "SetCompatibilityMode"],
    when: "the registry fails for an unrecognized reason",
    status: Code.Internal,
    message: "Failed to …: Failed to deserialize schema metadata: …",
    ...transient,
    embeddedOnlyReason: "requires metadata written by another program",
    onDemand: "no other program writes the metadata",
  },
  {
    id: "registry-no-versions",
    rpcs: ["RegisterSchema", "CheckCompatibility"],
    when: "the subject has no versions",
    status: Code.Internal,
    message: "Failed to …: No existing versions found",
    ...missing,
    embeddedOnlyReason: "deleted versions still count",
    onDemand: "deleted versions still count",
  },
  {
    id: "registry-unwritten",
    rpcs: ["RegisterSchema", "DeleteSchemaVersion", "SetCompatibilityMode"],
    when: "the metadata cannot be written because the cluster has no leader",
    status: Code.Internal,
    message: "Failed to …: Unknown error occurred: …",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    setups: ["no-quorum"],
    provoke: async (context, rpc) => ({
      result: calls[rpc](context.connect(), { ...context.persistent, schemaId: 0n }),
      passes: false,
    }),
    onDemand: "metadata writes cannot fail",
  },
  {
    id: "get-unknown",
    rpcs: ["GetSchema"],
    when: "the schema ID is unknown",
    status: Code.NotFound,
    message: "Schema not found for ID: …",
    ...missing,
    provoke: async (context) => ({ result: context.connect().schemas.get(2n ** 50n), passes: false }),
  },
  {
    id: "get-version",
    rpcs: ["GetSchema"],
    when: "the version does not exist in the subject",
    status: Code.NotFound,
    message: "Schema not found for ID: …",
    ...missing,
    async provoke(context) {
      const { schemaId } = await context.other().schemas.register(context.subject(), { type: "string" });
      return { result: context.connect().schemas.get(schemaId, 7), passes: false };
    },
  },
  {
    id: "latest-unknown",
    rpcs: ["GetLatestSchema"],
    when: "the subject is not registered",
    status: Code.NotFound,
    message: "Schema not found for subject: …",
    ...missing,
    provoke: async (context) => ({ result: context.connect().schemas.latest(context.subject()), passes: false }),
  },
  {
    id: "get-torn",
    rpcs: ["GetSchema", "GetLatestSchema"],
    when: "the subject's metadata disappears during the request",
    status: Code.Internal,
    message: "Failed to get metadata: Schema metadata not found for subject: …",
    ...missing,
    embeddedOnlyReason: "subjects cannot be deleted",
    onDemand: "subjects cannot be deleted",
  },
  {
    id: "get-unwritable",
    rpcs: ["GetSchema", "GetLatestSchema"],
    when: "the definition cannot be serialized as JSON",
    status: Code.Internal,
    message: "Failed to serialize schema: …",
    ...transient,
    embeddedOnlyReason: "every definition is serializable",
    onDemand: "every definition is serializable",
  },
  {
    id: "versions-unknown",
    rpcs: ["ListVersions"],
    when: "the subject is not registered",
    status: Code.NotFound,
    message: "Subject not found: …",
    ...missing,
    provoke: async (context) => ({ result: context.connect().schemas.versions(context.subject()), passes: false }),
  },
  {
    id: "versions-unread",
    rpcs: ["ListVersions"],
    when: "the metadata cannot be read",
    status: Code.Internal,
    message: "Failed to retrieve version list",
    ...transient,
    embeddedOnlyReason: "the broker treats the error as an empty list",
    onDemand: "metadata reads cannot fail",
  },
  {
    id: "check-unknown",
    rpcs: ["CheckCompatibility"],
    when: "the subject is not registered",
    status: Code.Internal,
    message: "Failed to check compatibility: Schema metadata not found for subject: …",
    ...missing,
    async provoke(context) {
      const { schemas } = context.connect();
      return { result: schemas.check(context.subject(), { type: "string" }), passes: false };
    },
  },
  {
    id: "check-definition",
    rpcs: ["CheckCompatibility"],
    when: "the definition is invalid",
    status: Code.Internal,
    message: "Failed to check compatibility: Invalid Avro schema: …",
    ...rejected,
    async provoke(context) {
      const subject = context.subject();
      await context.other().schemas.register(subject, { type: "avro", definition: '"string"' });
      const { schemas } = context.connect();
      return { result: schemas.check(subject, { type: "avro", definition: "{}" }), passes: false };
    },
  },
  {
    id: "check-mode",
    rpcs: ["CheckCompatibility"],
    when: "the compatibility mode is unknown, so the subject's mode applies (`check` normally throws a TypeError first)",
    status: 0,
    message: "",
    recovery: "none",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [
        changed<CheckCompatibilityRequest>(rpc, (request) => (request.compatibilityMode = "sideways")),
      ]),
  },
  {
    id: "delete-unknown",
    rpcs: ["DeleteSchemaVersion"],
    when: "the subject is not registered",
    status: 0,
    message: "",
    recovery: "none",
    provoke: async (context) => ({ result: context.connect().schemas.delete(context.subject(), 1), passes: false }),
  },
  {
    id: "delete-version",
    rpcs: ["DeleteSchemaVersion"],
    when: "the version does not exist in the subject",
    status: 0,
    message: "",
    recovery: "none",
    async provoke(context) {
      const subject = context.subject();
      await context.other().schemas.register(subject, { type: "string" });
      return { result: context.connect().schemas.delete(subject, 7), passes: false };
    },
  },
  {
    id: "mode-unknown",
    rpcs: ["SetCompatibilityMode"],
    when: "the compatibility mode is unknown (`setCompatibility` normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: "Invalid compatibility mode: sideways",
    error: { code: "UNSUPPORTED" },
    recovery: "none",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [
        changed<SetCompatibilityModeRequest>(rpc, (request) => (request.compatibilityMode = "sideways")),
      ]),
  },
  {
    id: "mode-subject",
    rpcs: ["SetCompatibilityMode"],
    when: "the subject is not registered",
    status: Code.Internal,
    message: "Failed to set compatibility mode: Schema metadata not found for subject: …",
    ...missing,
    async provoke(context) {
      const { schemas } = context.connect();
      return { result: schemas.setCompatibility(context.subject(), "full"), passes: false };
    },
  },
  {
    id: "subjects-unread",
    rpcs: ["ListSubjects"],
    when: "the metadata cannot be read",
    status: Code.Internal,
    message: "Failed to list subjects: …",
    ...transient,
    embeddedOnlyReason: "the broker treats the error as an empty list",
    onDemand: "metadata reads cannot fail",
  },
];
