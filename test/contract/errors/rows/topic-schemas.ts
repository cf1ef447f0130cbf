import { Code } from "@connectrpc/connect";
import type { ConfigureTopicSchemaRequest } from "../../../../gen/danube_schema/schema_registry_pb.ts";
import { calls, prepareCall } from "../calls.ts";
import type { ErrorRow, Provoke, RowContext, Rpc } from "../row.ts";
import { changed } from "../wire.ts";
import { missing, unsupported } from "./shared.ts";

// Registry responses about the schema settings of a topic.

const writes: readonly Rpc[] = ["ConfigureTopicSchema", "UpdateTopicValidationPolicy"];

const modifying = (change: (request: ConfigureTopicSchemaRequest, context: RowContext) => void): Provoke => {
  return (context, rpc) =>
    prepareCall(context, rpc, [changed<ConfigureTopicSchemaRequest>(rpc, (request) => change(request, context))]);
};

export const topicSchemaRows: ErrorRow[] = [
  {
    id: "binding-topic",
    rpcs: [...writes, "GetTopicSchemaConfig"],
    when: "the topic does not exist",
    status: Code.NotFound,
    message: "topic '…' not found",
    error: { code: "TOPIC_NOT_FOUND" },
    recovery: "none",
    provoke: modifying((request, context) => (request.topicName = context.topic("unknown"))),
  },
  {
    id: "binding-name",
    rpcs: [...writes, "GetTopicSchemaConfig"],
    when: "the topic's name is invalid (the client normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: "The topic: /a b/c has an invalid format, should be: /namespace_name/topic_name",
    error: { code: "INVALID_TOPIC" },
    recovery: "none",
    provoke: modifying((request) => (request.topicName = "/a b/c")),
  },
  {
    id: "binding-partition",
    rpcs: writes,
    when: "the name is that of a partition",
    status: Code.InvalidArgument,
    message: "'…' is a partition; configure the schema of the base topic '…'",
    error: { code: "INVALID_TOPIC" },
    recovery: "none",
    provoke: modifying((request) => (request.topicName += "-part-0")),
  },
  {
    id: "binding-policy",
    rpcs: writes,
    when: "the validation policy is unknown (the client normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: "invalid validation policy 'perhaps'; use none, warn, or enforce",
    ...unsupported,
    provoke: modifying((request) => (request.validationPolicy = "perhaps")),
  },
  {
    id: "binding-subject",
    rpcs: ["ConfigureTopicSchema"],
    when: "the subject is not registered",
    status: Code.NotFound,
    message: "subject '…' not found",
    ...missing,
    provoke: modifying((request, context) => (request.schemaSubject = context.subject("unknown"))),
  },
  {
    id: "binding-missing",
    rpcs: ["UpdateTopicValidationPolicy"],
    when: "the topic has no subject",
    status: Code.FailedPrecondition,
    message: "topic '…' has no schema subject; bind one first with `danube topic schema configure`",
    ...missing,
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic });
      return { result: context.connect().schemas.validationPolicy(topic, { policy: "enforce" }), passes: false };
    },
  },
  {
    id: "binding-unwritten",
    rpcs: ["ConfigureTopicSchema"],
    when: "the settings cannot be written because the cluster has no leader",
    status: Code.Internal,
    message: "failed to store topic schema config: Unknown error occurred: …",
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
    id: "binding-corrupt",
    rpcs: ["UpdateTopicValidationPolicy", "GetTopicSchemaConfig"],
    when: "the stored settings have another format",
    status: Code.Internal,
    message: "failed to read topic schema config: Failed to deserialize schema config: …",
    error: { code: "PROTOCOL" },
    recovery: "none",
    embeddedOnlyReason: "requires metadata written by another release",
    onDemand: "no other program writes the metadata",
  },
];
