import { Code } from "@connectrpc/connect";
import type {
  ConfigureTopicSchemaRequest,
  RegisterSchemaRequest,
  UpdateTopicValidationPolicyRequest,
} from "../../../../gen/danube_schema/schema_registry_pb.ts";
import { calls, prepareCall } from "../calls.ts";
import type { ErrorRow } from "../row.ts";
import { changed, once } from "../wire.ts";

// Registry RPCs that only the topic's owner serves.

export const topicSchemaRows: ErrorRow[] = [
  {
    id: "topic-not-here",
    rpcs: ["ConfigureTopicSchema", "UpdateTopicValidationPolicy", "GetTopicSchemaConfig"],
    when: "another broker serves the topic; the client looks up the owner",
    status: Code.NotFound,
    message: "Topic '…' not found on this broker",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [
        once(changed<{ topicName: string }>(rpc, (request) => (request.topicName = context.topic("elsewhere")))),
      ]),
  },
  {
    id: "topic-policy",
    rpcs: ["ConfigureTopicSchema", "UpdateTopicValidationPolicy"],
    when: "the validation policy is unknown (the client normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: "Invalid validation policy: 'perhaps'. Must be 'none', 'warn', or 'enforce'",
    error: { code: "UNSUPPORTED" },
    recovery: "none",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [
        changed<UpdateTopicValidationPolicyRequest>(rpc, (request) => (request.validationPolicy = "perhaps")),
      ]),
  },
  {
    id: "configure-subject",
    rpcs: ["ConfigureTopicSchema"],
    when: "the subject has not replicated to the broker yet (`configureTopic` first checks that the subject exists)",
    status: Code.NotFound,
    message: "Schema subject '…' not found in registry: Schema metadata not found for subject: …",
    error: { code: "SCHEMA_NOT_FOUND" },
    recovery: "few",
    provoke: (context, rpc) => {
      const subject = context.subject("unknown");
      const tamper = changed<ConfigureTopicSchemaRequest>(rpc, (request) => (request.schemaSubject = subject));
      return prepareCall(context, rpc, [tamper]);
    },
  },
  {
    id: "configure-slash",
    rpcs: ["ConfigureTopicSchema"],
    when: "the broker cannot resolve a subject that starts with a slash (the client rejects such subjects)",
    status: Code.Internal,
    message:
      "Failed to set schema subject '/…': Schema subject '/…' not found in registry. Please register schema first.",
    error: { code: "SCHEMA_NOT_FOUND" },
    recovery: "few",
    async provoke(context) {
      const subject = `/${context.subject("slash")}`;
      const register = changed<RegisterSchemaRequest>("RegisterSchema", (request) => (request.subject = subject));
      await context.connect([register]).schemas.register("slash", { type: "string" });
      const configure = changed<ConfigureTopicSchemaRequest>(
        "ConfigureTopicSchema",
        (request) => (request.schemaSubject = subject),
      );
      return prepareCall(context, "ConfigureTopicSchema", [configure]);
    },
  },
  {
    id: "policy-no-subject",
    rpcs: ["UpdateTopicValidationPolicy"],
    when: "the topic has no subject; the new policy still applies until the topic is reloaded",
    status: Code.FailedPrecondition,
    message: "Topic '…' has no schema subject configured. Use ConfigureTopicSchema first.",
    error: { code: "SCHEMA_NOT_FOUND" },
    recovery: "none",
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic });
      return { result: context.connect().schemas.validationPolicy(topic, { policy: "enforce" }), passes: false };
    },
  },
  {
    id: "topic-schema-unwritten",
    rpcs: ["ConfigureTopicSchema", "UpdateTopicValidationPolicy"],
    when: "the cluster has no leader, so the settings apply only until the topic is reloaded",
    status: Code.Internal,
    message: "Failed to persist …: Unknown error occurred: …",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    setups: ["no-quorum"],
    provoke: async (context, rpc) => ({
      result: calls[rpc](context.connect(), { ...context.persistent, schemaId: 0n }),
      passes: false,
    }),
    onDemand: "metadata writes cannot fail",
  },
];
