import {
  type GetSchemaResponse,
  getLatestSchema,
  getSchema,
  listVersions,
  type RegisterSchemaResponse,
  registerSchema,
} from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { recover } from "../cluster/errors/recovery.ts";
import { type DanubeError, isDanubeError } from "../errors.ts";
import { makeSerializable } from "../lib/bigint-json.ts";
import { utf8 } from "../lib/bytes.ts";
import { withoutOutline } from "../schema/json/outline-link.ts";
import type { SchemaType } from "../schema/schema.ts";
import { CallFailure } from "../transport/call-failure.ts";
import type { RpcMethod } from "../wire/rpc.ts";
import { classifyRegistryError, ignoreCodes, type RegistryCall } from "./errors.ts";
import { rejectingOldRegistries } from "./old-registry.ts";
import type { Compatibility, RegisteredSchema, Registration, SchemaVersionSummary } from "./schemas.ts";

/** A definition to register. */
export interface Definition {
  type: SchemaType;
  definition: string;
}

/** Human-readable metadata of a registration. */
interface RegistrationMetadata {
  description: string;
  createdBy: string;
  tags: readonly string[];
}

/** Registry calls that any broker can serve. They stop when `signal` aborts, and reject with a `DanubeError`. */
export interface Registry {
  register(
    subject: string,
    schema: Definition,
    metadata: RegistrationMetadata,
    signal: AbortSignal,
  ): Promise<Registration>;
  get(schemaId: bigint, version: number | undefined, signal: AbortSignal): Promise<RegisteredSchema>;
  latest(subject: string, signal: AbortSignal): Promise<RegisteredSchema>;
  /** Lists all versions of a subject, oldest first, without their definitions. */
  versions(subject: string, signal: AbortSignal): Promise<readonly SchemaVersionSummary[]>;
  /** Returns the most recent error of a call for `subject`, if that call is still being retried. */
  lastError(subject: string): DanubeError | undefined;
  /** Sends a registry call that has no dedicated method. `subject` is used in error messages. */
  call<I, O>(rpc: RpcMethod<I, O>, request: Partial<I>, subject: string, signal: AbortSignal): Promise<O>;
}

/**
 * Creates a {@link Registry} without performing I/O. Calls can go to any seed, since every broker has the whole
 * registry. A broker responds to a write once its own replica has it.
 */
export function createRegistry(cluster: Cluster): Registry {
  const { seeds, events, backoff, attemptTimeoutMs: timeoutMs } = cluster;

  const send = rejectingOldRegistries(cluster);
  const lastErrors = new Map<string, DanubeError>();

  const call: Registry["call"] = async (rpc, request, subject, signal) => {
    const query = (url: string) => send(url, rpc, request, { timeoutMs, signal });
    const classify = (reason: unknown) => classifyRegistryError(rpc.name as RegistryCall, reason, subject);
    // Every broker has the whole registry, so a permanent error such as "not found" applies to all brokers.
    const isDefinitive = (reason: unknown) => isNonConnectionError(reason) && classify(reason).action === "fail";
    try {
      return await recover(() => seeds.query(query, isDefinitive), {
        backoff,
        events,
        topic: subject,
        signal,
        classify,
        onRetry: (error) => lastErrors.set(subject, error),
      });
    } finally {
      lastErrors.delete(subject);
    }
  };

  return {
    call,
    lastError: (subject) => lastErrors.get(subject),
    async register(subject, { type, definition }, metadata, signal) {
      const request = { subject, schemaType: type, ...metadata, tags: [...metadata.tags] };
      const register = (form: string) =>
        call(registerSchema, { ...request, schemaDefinition: utf8.encode(form) }, subject, signal);
      const response = await register(definition).catch(async (error) => {
        const plain = isDanubeError(error) && error.code === "SCHEMA_INCOMPATIBLE" && withoutOutline(definition);
        // A subject without outlines accepts the plain form as long as its unions and tuples stay the same.
        const accepted =
          plain && plain !== definition && (await register(plain).catch(ignoreCodes("SCHEMA_INCOMPATIBLE")));
        return accepted || Promise.reject(error);
      });
      return toRegistration(response);
    },
    async get(schemaId, version, signal) {
      const request = { schemaId, ...(version !== undefined && { version }) };
      const label = version === undefined ? `schema ${schemaId}` : `version ${version} of schema ${schemaId}`;
      return toRegisteredSchema(await call(getSchema, request, label, signal));
    },
    latest: async (subject, signal) => toRegisteredSchema(await call(getLatestSchema, { subject }, subject, signal)),
    async versions(subject, signal) {
      const { versions } = await call(listVersions, { subject }, subject, signal);
      return versions.map(({ version, schemaId, description, createdAt, createdBy, fingerprint }) =>
        makeSerializable({
          version,
          schemaId,
          description,
          createdAtMs: Number(createdAt) * 1_000,
          createdBy,
          fingerprint,
        }),
      );
    },
  };
}

/** Whether the error came from a broker or from the client itself, as opposed to a connection failure. */
function isNonConnectionError(reason: unknown): boolean {
  return !(reason instanceof CallFailure) || reason.kind === "status" || reason.kind === "aborted";
}

function toRegistration({ schemaId, version, isNewVersion, fingerprint }: RegisterSchemaResponse): Registration {
  return makeSerializable({ schemaId, version, isNewVersion, fingerprint });
}

function toRegisteredSchema(response: GetSchemaResponse): RegisteredSchema {
  const { subject, schemaId, version, description, createdBy, tags, fingerprint } = response;
  return makeSerializable({
    subject,
    schemaId,
    version,
    type: response.schemaType as SchemaType,
    definition: new TextDecoder().decode(response.schemaDefinition),
    description,
    createdAtMs: Number(response.createdAt) * 1_000,
    createdBy,
    tags: [...tags],
    fingerprint,
    compatibility: response.compatibilityMode as Compatibility,
  });
}
