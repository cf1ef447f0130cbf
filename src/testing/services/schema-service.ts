import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { SchemaRegistry } from "../../../gen/danube_schema/schema_registry_pb.ts";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import { type SchemaBinding, validationPolicies } from "../schema/bindings.ts";
import { parseChoice } from "../schema/choice.ts";
import { compatibilityModes } from "../schema/compatibility.ts";
import { parseSchema } from "../schema/definitions.ts";
import { checkSubjectName, type Subject } from "../schema/store.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import { resolveTopicName } from "../topics/topic-name.ts";

interface SchemaServiceOptions {
  clusterContext: ClusterContext;
  intercept: RpcInterceptor;
}

/** Registers the schema registry's RPCs. Every broker serves all of them, for all topics. */
export function registerSchemaService(
  router: ConnectRouter,
  { clusterContext, intercept }: SchemaServiceOptions,
): void {
  const { metadata } = clusterContext;
  const { schemas, schemaBindings } = metadata;

  /** Throws unless the topic exists. Any partition's name stands for its partitioned topic. */
  function checkTopicExists(topic: string): void {
    const base = withoutPartition(topic);
    const isPartition = (name: string) => name !== base && withoutPartition(name) === base;
    if (!metadata.topics.has(topic) && ![...metadata.topics.keys()].some(isPartition)) {
      throw new ConnectError(`topic '${topic}' not found`, Code.NotFound);
    }
  }

  function checkConfigurable(topic: string): void {
    const base = withoutPartition(topic);
    if (base !== topic) {
      const message = `'${topic}' is a partition; configure the schema of the base topic '${base}'`;
      throw new ConnectError(message, Code.InvalidArgument);
    }
    checkTopicExists(topic);
  }

  function checkUnbound(subject: string): void {
    const topics = schemaBindings.topicsOf(subject);
    if (topics.length > 0) {
      const message = `subject '${subject}' is used by topics ${topics.join(", ")}; rebind them first, or pass force`;
      throw new ConnectError(message, Code.FailedPrecondition);
    }
  }

  router.service(SchemaRegistry, {
    registerSchema: ({ subject, schemaType, schemaDefinition, description, createdBy, tags }, context) =>
      intercept("RegisterSchema", context, async () => {
        checkSubjectName(subject);
        const schema = await parseSchema(schemaType, schemaDefinition);
        const outcome = schemas.register(subject, schema, { description, createdBy, tags });
        return { ...outcome, fingerprint: schema.fingerprint };
      }),
    getSchema: ({ subject, schemaId, version }, context) =>
      intercept("GetSchema", context, () =>
        toSchemaResponse(subject ? schemas.require(subject) : schemas.requireById(schemaId), version),
      ),
    getLatestSchema: ({ subject }, context) =>
      intercept("GetLatestSchema", context, () => toSchemaResponse(schemas.require(subject))),
    listVersions: ({ subject }, context) =>
      intercept("ListVersions", context, () => {
        const { id: schemaId, activeVersions } = schemas.require(subject);
        const versions = activeVersions.map(({ version, createdAt, createdBy, description, schema }) => {
          return { version, createdAt, createdBy, description, fingerprint: schema.fingerprint, schemaId };
        });
        return { versions };
      }),
    listSubjects: (_request, context) =>
      intercept("ListSubjects", context, () => ({ subjects: schemas.list().map(toSubjectSummary) })),
    checkCompatibility: ({ subject, schemaType, newSchemaDefinition, compatibilityMode }, context) =>
      intercept("CheckCompatibility", context, async () => {
        const mode = compatibilityMode === undefined ? undefined : parseMode(compatibilityMode);
        const schema = await parseSchema(schemaType, newSchemaDefinition);
        const errors = schemas.require(subject).findIncompatibilities(schema, mode);
        return { isCompatible: errors.length === 0, errors };
      }),
    setCompatibilityMode: ({ subject, compatibilityMode }, context) =>
      intercept("SetCompatibilityMode", context, () => {
        const mode = parseMode(compatibilityMode);
        schemas.require(subject).mode = mode;
        return { success: true, message: `compatibility mode of '${subject}' set to ${mode}` };
      }),
    deleteSchemaVersion: ({ subject: name, version, permanent, force }, context) =>
      intercept("DeleteSchemaVersion", context, () => {
        checkForce(force, permanent);
        const subject = schemas.require(name);
        if (permanent && !force && subject.activeVersions.every((active) => active.version === version)) {
          checkUnbound(name);
        }
        schemas.delete(subject, [subject.requireVersion(version)], permanent);
        const outcome = `version ${version} of '${name}' ${permanent ? "removed" : "soft-deleted"}`;
        const note = schemas.find(name) ? "" : "; it was the last version, so the subject and its schema id are gone";
        return { success: true, message: outcome + note };
      }),
    deleteSubject: ({ subject: name, permanent, force }, context) =>
      intercept("DeleteSubject", context, () => {
        checkForce(force, permanent);
        if (permanent && !force) {
          checkUnbound(name);
        }
        const subject = schemas.require(name);
        schemas.delete(subject, subject.versions, permanent);
        const message = permanent
          ? `subject '${name}' and its schema id removed`
          : `every version of '${name}' soft-deleted; stored messages stay decodable`;
        return { success: true, message };
      }),
    configureTopicSchema: (request, context) =>
      intercept("ConfigureTopicSchema", context, () => {
        const topic = resolveTopicName(request.topicName);
        const binding = { subject: request.schemaSubject, ...parseValidation(request) };
        schemas.require(binding.subject).requireVersion();
        checkConfigurable(topic);
        schemaBindings.set(topic, binding);
        const message = `topic '${topic}' bound to schema subject '${binding.subject}', ${describeValidation(binding)}`;
        return { success: true, message };
      }),
    updateTopicValidationPolicy: (request, context) =>
      intercept("UpdateTopicValidationPolicy", context, () => {
        const topic = resolveTopicName(request.topicName);
        const validation = parseValidation(request);
        checkConfigurable(topic);
        const binding = schemaBindings.get(topic);
        if (!binding) {
          const message = `topic '${topic}' has no schema subject; bind one first with \`danube topic schema configure\``;
          throw new ConnectError(message, Code.FailedPrecondition);
        }
        schemaBindings.set(topic, { ...binding, ...validation });
        return { success: true, message: `topic '${topic}': ${describeValidation(validation)}` };
      }),
    getTopicSchemaConfig: ({ topicName }, context) =>
      intercept("GetTopicSchemaConfig", context, () => {
        const topic = resolveTopicName(topicName);
        checkTopicExists(topic);
        const { subject = "", policy = "none", checksPayload = false } = schemaBindings.get(topic) ?? {};
        return {
          schemaSubject: subject,
          validationPolicy: policy,
          enablePayloadValidation: checksPayload,
          schemaId: schemas.find(subject)?.id ?? 0n,
        };
      }),
  });
}

function toSchemaResponse(subject: Subject, number?: number) {
  const { schema, version, description, createdAt, createdBy, tags } = subject.requireVersion(number);
  return {
    schemaId: subject.id,
    version,
    subject: subject.name,
    schemaType: schema.type,
    schemaDefinition: schema.definition,
    description,
    createdAt,
    createdBy,
    tags,
    fingerprint: schema.fingerprint,
    compatibilityMode: subject.mode,
  };
}

function toSubjectSummary(stored: Subject) {
  const { subject, schemaId, schemaType, version, compatibilityMode, tags } = toSchemaResponse(stored);
  return { subject, schemaId, schemaType, latestVersion: version, compatibilityMode, tags };
}

function checkForce(force: boolean, permanent: boolean): void {
  if (force && !permanent) {
    throw new ConnectError("force applies only to a permanent delete", Code.InvalidArgument);
  }
}

function parseMode(text: string) {
  return parseChoice("invalid compatibility mode", text, compatibilityModes);
}

type Validation = Omit<SchemaBinding, "subject">;

function parseValidation(request: { validationPolicy: string; enablePayloadValidation: boolean }): Validation {
  const policy = parseChoice("invalid validation policy", request.validationPolicy, validationPolicies);
  return { policy, checksPayload: request.enablePayloadValidation };
}

function describeValidation({ policy, checksPayload }: Validation): string {
  return `validation policy '${policy}', payload validation ${checksPayload ? "enabled" : "disabled"}`;
}
