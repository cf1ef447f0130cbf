import { Code } from "@connectrpc/connect";
import type {
  CheckCompatibilityRequest,
  DeleteSubjectRequest,
} from "../../../../gen/danube_schema/schema_registry_pb.ts";
import { calls, prepareCall } from "../calls.ts";
import type { ErrorRow, Rpc } from "../row.ts";
import { changed } from "../wire.ts";
import { missing, rejected, transient, unsupported } from "./shared.ts";

// Registry responses about subjects, versions and the metadata store.

const deletes: readonly Rpc[] = ["DeleteSchemaVersion", "DeleteSubject"];
const writes: readonly Rpc[] = ["RegisterSchema", ...deletes, "SetCompatibilityMode"];

export const registryRows: ErrorRow[] = [
  {
    id: "registry-unwritten",
    rpcs: writes,
    when: "the metadata cannot be written because the cluster has no leader",
    status: Code.Internal,
    message: "metadata store: Unknown error occurred: …",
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
    id: "registry-store",
    rpcs: ["RegisterSchema", "GetLatestSchema"],
    when: "the metadata store fails for another reason",
    status: Code.Internal,
    message: "metadata store: Storage backend error: …",
    ...transient,
    embeddedOnlyReason: "requires a failing disk",
    onDemand: "the metadata store cannot fail",
  },
  {
    id: "registry-contended",
    rpcs: writes,
    when: "concurrent writes to the subject win ten times in a row",
    status: Code.Aborted,
    message: "subject '…' kept changing concurrently; retry",
    ...transient,
    embeddedOnlyReason: "depends on a race",
    onDemand: "calls are handled sequentially",
  },
  {
    id: "registry-corrupt",
    rpcs: ["RegisterSchema", "GetLatestSchema"],
    when: "the subject's metadata has another format",
    status: Code.Internal,
    message: "serialization: …",
    error: { code: "PROTOCOL" },
    recovery: "none",
    embeddedOnlyReason: "requires metadata written by another release",
    onDemand: "no other program writes the metadata",
  },
  {
    id: "registry-unparsable",
    rpcs: ["RegisterSchema", "CheckCompatibility"],
    when: "the broker no longer accepts the definition of the latest version",
    status: Code.Internal,
    message: "stored Avro schema does not parse: …",
    error: { code: "PROTOCOL" },
    recovery: "none",
    embeddedOnlyReason: "requires metadata written by another release",
    onDemand: "no other program writes the metadata",
  },
  {
    id: "registry-subject",
    rpcs: ["GetLatestSchema", "ListVersions", "CheckCompatibility", ...deletes, "SetCompatibilityMode"],
    when: "the subject is not registered",
    status: Code.NotFound,
    message: "subject '…' not found",
    ...missing,
    provoke: async (context, rpc) => ({
      result: calls[rpc](context.connect(), { topic: "", subject: context.subject(), schemaId: 0n }),
      passes: false,
    }),
  },
  {
    id: "registry-version",
    rpcs: ["GetSchema", "DeleteSchemaVersion"],
    when: "the version does not exist in the subject",
    status: Code.NotFound,
    message: "version … of subject '…' not found",
    ...missing,
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [changed<{ version: number }>(rpc, (request) => (request.version = 7))]),
  },
  {
    id: "registry-id",
    rpcs: ["GetSchema"],
    when: "the schema ID is unknown",
    status: Code.NotFound,
    message: "schema id … not found",
    ...missing,
    provoke: async (context) => ({ result: context.connect().schemas.get(2n ** 50n), passes: false }),
  },
  {
    id: "registry-deleted",
    rpcs: ["GetSchema", "GetLatestSchema", "ConfigureTopicSchema"],
    when: "all versions of the subject are deleted",
    status: Code.NotFound,
    message: "subject '…' has no active versions",
    ...missing,
    // In a cluster, another broker may not have seen the delete yet.
    setups: ["standalone"],
    async provoke(context, rpc) {
      const [topic, subject] = [context.topic(), context.subject()];
      const { schemas } = context.other();
      const { schemaId } = await schemas.register(subject, { type: "string" });
      await schemas.deleteSubject(subject);
      return { result: calls[rpc](context.connect(), { topic, subject, schemaId }), passes: false };
    },
  },
  {
    id: "registry-check",
    rpcs: ["CheckCompatibility"],
    when: "the definition is invalid",
    status: Code.InvalidArgument,
    message: "Invalid Avro schema: …",
    ...rejected,
    async provoke(context) {
      const subject = context.subject();
      await context.other().schemas.register(subject, { type: "avro", definition: '"string"' });
      const { schemas } = context.connect();
      return { result: schemas.check(subject, { type: "avro", definition: '"nope"' }), passes: false };
    },
  },
  {
    id: "registry-mode",
    rpcs: ["CheckCompatibility", "SetCompatibilityMode"],
    when: "the compatibility mode is unknown (the client normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: "invalid compatibility mode 'sideways'; use none, backward, forward, or full",
    ...unsupported,
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [
        changed<CheckCompatibilityRequest>(rpc, (request) => (request.compatibilityMode = "sideways")),
      ]),
  },
  {
    id: "registry-in-use",
    rpcs: deletes,
    when: "a permanent delete would leave a topic without a schema (the client deletes only softly)",
    status: Code.FailedPrecondition,
    message: "subject '…' is used by topics …; rebind them first, or pass force",
    ...rejected,
    async provoke(context, rpc) {
      const [topic, subject] = [context.topic(), context.subject()];
      const other = context.other();
      const { schemaId } = await other.schemas.register(subject, { type: "string" });
      await other.createProducer({ topic });
      await other.schemas.configureTopic(topic, { subject, policy: "warn" });
      const danube = context.connect([changed<DeleteSubjectRequest>(rpc, (request) => (request.permanent = true))]);
      return { result: calls[rpc](danube, { topic, subject, schemaId }), passes: false };
    },
  },
];
