import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { SchemaRegistry } from "../../../gen/danube_schema/schema_registry_pb.ts";
import type { Broker } from "../broker.ts";
import { findIncompatibilities, parseMode } from "../schema/compatibility.ts";
import { parseSchema } from "../schema/definitions.ts";
import type { StoredValidationPolicy, StoredVersion, Subject } from "../schema/store.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import type { ClusterContext } from "../state/cluster-context.ts";

interface SchemaServiceOptions {
  broker: Broker;
  clusterContext: ClusterContext;
  intercept: RpcInterceptor;
}

/**
 * Registers a broker's schema registry RPCs. Any broker serves schemas, but only the broker that owns a topic serves
 * that topic's schema settings.
 */
export function registerSchemaService(
  router: ConnectRouter,
  { broker, clusterContext, intercept }: SchemaServiceOptions,
): void {
  const { schemas } = clusterContext.metadata;

  function requireLocalTopic(name: string) {
    const topic = broker.loadedTopics.get(name);
    if (!topic) {
      throw new ConnectError(`Topic '${name}' not found on this broker`, Code.NotFound);
    }
    return topic;
  }

  router.service(SchemaRegistry, {
    registerSchema: (request, context) =>
      intercept("RegisterSchema", context, () =>
        withErrorStatus("Failed to register schema", Code.Internal, async () => {
          const { subject, description, createdBy, tags } = request;
          const schema = await parseSchema(request.schemaType, request.schemaDefinition, clusterContext.version);
          const { id, version, isNew } = schemas.register(subject, schema, { description, createdBy, tags });
          return { schemaId: id, version, isNewVersion: isNew, fingerprint: schema.fingerprint };
        }),
      ),
    getSchema: ({ schemaId, version }, context) =>
      intercept("GetSchema", context, () => {
        const name = schemas.nameOf(schemaId);
        const notFoundMessage = `Schema not found for ID: ${schemaId}`;
        if (name === undefined) {
          throw new ConnectError(notFoundMessage, Code.NotFound);
        }
        return findOrThrow(notFoundMessage, () => {
          const storedVersion = version === undefined ? schemas.latest(name) : schemas.version(name, version);
          return toSchemaResponse(schemas.subject(name), name, storedVersion);
        });
      }),
    getLatestSchema: ({ subject }, context) =>
      intercept("GetLatestSchema", context, () =>
        findOrThrow(`Schema not found for subject: ${subject}`, () =>
          toSchemaResponse(schemas.subject(subject), subject, schemas.latest(subject)),
        ),
      ),
    listVersions: ({ subject }, context) =>
      intercept("ListVersions", context, () => {
        const { id } = findOrThrow(`Subject not found: ${subject}`, () => schemas.subject(subject));
        return {
          versions: schemas.versions(subject).map(({ version, createdAt, createdBy, description, schema }) => ({
            version,
            createdAt,
            createdBy,
            description,
            fingerprint: schema.fingerprint,
            schemaId: id,
          })),
        };
      }),
    checkCompatibility: (request, context) =>
      intercept("CheckCompatibility", context, () =>
        withErrorStatus("Failed to check compatibility", Code.Internal, async () => {
          const schema = await parseSchema(request.schemaType, request.newSchemaDefinition, clusterContext.version);
          const { mode } = schemas.subject(request.subject);
          const newest = schemas.latest(request.subject).schema;
          // Real brokers ignore an unknown mode.
          const errors = findIncompatibilities(newest, schema, parseMode(request.compatibilityMode ?? "") ?? mode);
          return { isCompatible: errors.length === 0, errors };
        }),
      ),
    deleteSchemaVersion: ({ subject, version }, context) =>
      intercept("DeleteSchemaVersion", context, () => {
        // The call succeeds even if the version does not exist.
        schemas.deleteVersion(subject, version);
        return { success: true, message: `Deleted version ${version} for subject ${subject}` };
      }),
    setCompatibilityMode: ({ subject, compatibilityMode }, context) =>
      intercept("SetCompatibilityMode", context, () => {
        const mode = parseMode(compatibilityMode);
        if (mode === undefined) {
          throw new ConnectError(`Invalid compatibility mode: ${compatibilityMode}`, Code.InvalidArgument);
        }
        return withErrorStatus("Failed to set compatibility mode", Code.Internal, async () => {
          schemas.setMode(subject, mode);
          return { success: true, message: `Set compatibility mode to ${compatibilityMode} for subject ${subject}` };
        });
      }),
    configureTopicSchema: (request, context) =>
      intercept("ConfigureTopicSchema", context, async () => {
        const { topicName, schemaSubject: subject, enablePayloadValidation: checksPayload } = request;
        const policy = parsePolicy(request.validationPolicy);
        const notFoundMessage = `Schema subject '${subject}' not found in registry`;
        await withErrorStatus(notFoundMessage, Code.NotFound, async () => schemas.subject(subject));
        const { schema } = requireLocalTopic(topicName);
        await withErrorStatus(`Failed to set schema subject '${subject}'`, Code.Internal, async () =>
          schema.assign(subject),
        );
        schema.setPolicy(policy, checksPayload);
        schemas.topicConfigs.set(topicName, { subject, policy, checksPayload });
        const settings = `validation policy '${capitalize(policy)}', payload validation ${formatEnabled(checksPayload)}`;
        return { success: true, message: `Topic '${topicName}' configured with schema '${subject}', ${settings}` };
      }),
    updateTopicValidationPolicy: (request, context) =>
      intercept("UpdateTopicValidationPolicy", context, () => {
        const { topicName, enablePayloadValidation: checksPayload } = request;
        const policy = parsePolicy(request.validationPolicy);
        const { schema } = requireLocalTopic(topicName);
        // The policy takes effect even if the call then fails.
        schema.setPolicy(policy, checksPayload);
        const { subject } = schema;
        if (subject === undefined) {
          throw new ConnectError(
            `Topic '${topicName}' has no schema subject configured. Use ConfigureTopicSchema first.`,
            Code.FailedPrecondition,
          );
        }
        schemas.topicConfigs.set(topicName, { subject, policy, checksPayload });
        const message = `Validation policy updated to '${capitalize(policy)}', payload validation ${formatEnabled(checksPayload)}`;
        return { success: true, message };
      }),
    getTopicSchemaConfig: ({ topicName }, context) =>
      intercept("GetTopicSchemaConfig", context, () => {
        const { subject = "", policy, checksPayload } = requireLocalTopic(topicName).schema;
        // The ID is always 0: real brokers read it from a field that their records do not have.
        return {
          schemaSubject: subject,
          validationPolicy: policy,
          enablePayloadValidation: checksPayload,
          schemaId: 0n,
        };
      }),
    listSubjects: (_request, context) =>
      intercept("ListSubjects", context, () => ({ subjects: schemas.subjects().map(toSubjectSummary) })),
  });
}

function toSchemaResponse({ id, mode }: Subject, subject: string, { schema, ...version }: StoredVersion) {
  return {
    ...version,
    schemaId: id,
    subject,
    schemaType: schema.type,
    schemaDefinition: new TextEncoder().encode(JSON.stringify(schema.definition)),
    fingerprint: schema.fingerprint,
    compatibilityMode: mode,
  };
}

function toSubjectSummary({ id, name, versions, mode }: Subject) {
  const { schema, version, tags } = versions.at(-1) as StoredVersion;
  return {
    subject: name,
    schemaType: schema.type,
    latestVersion: version,
    compatibilityMode: mode,
    schemaId: id,
    tags,
  };
}

function parsePolicy(text: string): StoredValidationPolicy {
  const policy = text.toLowerCase();
  if (policy !== "none" && policy !== "warn" && policy !== "enforce") {
    throw new ConnectError(
      `Invalid validation policy: '${text}'. Must be 'none', 'warn', or 'enforce'`,
      Code.InvalidArgument,
    );
  }
  return policy;
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

function formatEnabled(isEnabled: boolean): string {
  return isEnabled ? "enabled" : "disabled";
}

/** Runs `operation`, and rethrows any error with the given status code and with `prefix` as a message prefix. */
async function withErrorStatus<T>(prefix: string, code: Code, operation: () => Promise<T>): Promise<T> {
  try {
    return await operation();
  } catch (error) {
    // A ConnectError here means that an optional package is missing. It does not emulate a broker error, so it is not
    // wrapped.
    throw error instanceof ConnectError ? error : new ConnectError(`${prefix}: ${(error as Error).message}`, code);
  }
}

/** Runs `find`, and replaces any error with NOT_FOUND and `message`. */
function findOrThrow<T>(message: string, find: () => T): T {
  try {
    return find();
  } catch {
    throw new ConnectError(message, Code.NotFound);
  }
}
