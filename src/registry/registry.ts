import {
  type GetSchemaResponse,
  getLatestSchema,
  getSchema,
  listVersions,
  type RegisterSchemaResponse,
  registerSchema,
} from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { directTarget } from "../cluster/connections/connection-pool.ts";
import { recover } from "../cluster/errors/recovery.ts";
import type { DanubeError } from "../errors.ts";
import { jsonable } from "../lib/bigint-json.ts";
import { utf8 } from "../lib/bytes.ts";
import { isUnknownCall } from "../protocol/version-mismatch.ts";
import { unwrapDefinition } from "../schema/definitions.ts";
import type { SchemaType } from "../schema/schema.ts";
import { CallFailure } from "../transport/call-failure.ts";
import type { RpcMethod } from "../wire/rpc.ts";
import { judgeRegistry, type RegistryCall } from "./errors.ts";
import type { Compatibility, RegisteredSchema, Registration, SchemaVersionSummary } from "./schemas.ts";

/** A definition to register. */
export interface Definition {
  type: SchemaType;
  definition: string;
}

/** Human-readable metadata of a registration. */
export interface RegistrationNotes {
  description: string;
  createdBy: string;
  tags: readonly string[];
}

/** Registry calls that any broker can serve. They stop when `signal` aborts, and reject with a `DanubeError`. */
export interface Registry {
  register(subject: string, what: Definition, notes: RegistrationNotes, signal: AbortSignal): Promise<Registration>;
  get(schemaId: bigint, version: number | undefined, signal: AbortSignal): Promise<RegisteredSchema>;
  latest(subject: string, signal: AbortSignal): Promise<RegisteredSchema>;
  /** Lists all versions of a subject, oldest first, without their definitions. */
  versions(subject: string, signal: AbortSignal): Promise<readonly SchemaVersionSummary[]>;
  /** Returns the most recent error of a call for `subject`, if that call is still being retried. */
  trouble(subject: string): DanubeError | undefined;
  /** Sends a registry call that has no dedicated method. `subject` is used in error messages. */
  call<I, O>(rpc: RpcMethod<I, O>, request: Partial<I>, subject: string, signal: AbortSignal): Promise<O>;
}

/**
 * Creates a {@link Registry} without performing I/O. Calls can go to any seed, since every broker has the whole
 * registry.
 */
export function createRegistry(cluster: Cluster): Registry {
  const { seeds, brokers, events, backoff, attemptTimeoutMs: timeoutMs } = cluster;

  const troubles = new Map<string, DanubeError>();

  const call: Registry["call"] = async (rpc, request, subject, signal) => {
    const ask = (url: string) => brokers.unary(directTarget(url), rpc, request, { timeoutMs, signal });
    const verdict = (reason: unknown) => judgeRegistry(rpc.name as RegistryCall, reason, subject);
    // Every broker has the whole registry, so a permanent error such as "not found" applies to all brokers. The
    // exception is a rolling upgrade, during which some brokers may not have a registry yet.
    const isAnswer = (reason: unknown) =>
      isSaid(reason) && verdict(reason).action === "fail" && !(reason instanceof CallFailure && isUnknownCall(reason));
    try {
      return await recover(() => seeds.ask(ask, isAnswer), {
        backoff,
        events,
        topic: subject,
        signal,
        judge: verdict,
        onRetry: (error) => troubles.set(subject, error),
      });
    } finally {
      troubles.delete(subject);
    }
  };

  return {
    call,
    trouble: (subject) => troubles.get(subject),
    async register(subject, { type, definition }, notes, signal) {
      const schemaDefinition = utf8.encode(definition);
      const request = { subject, schemaType: type, schemaDefinition, ...notes, tags: [...notes.tags] };
      return toRegistration(await call(registerSchema, request, subject, signal));
    },
    async get(schemaId, version, signal) {
      const request = { schemaId, ...(version !== undefined && { version }) };
      const what = version === undefined ? `schema ${schemaId}` : `version ${version} of schema ${schemaId}`;
      return toRegistered(await call(getSchema, request, what, signal));
    },
    latest: async (subject, signal) => toRegistered(await call(getLatestSchema, { subject }, subject, signal)),
    async versions(subject, signal) {
      const { versions } = await call(listVersions, { subject }, subject, signal);
      return versions.map(({ version, schemaId, description, createdAt, createdBy, fingerprint }) =>
        jsonable({ version, schemaId, description, createdAtMs: Number(createdAt) * 1_000, createdBy, fingerprint }),
      );
    },
  };
}

/** Whether the error came from a broker or from the client itself, as opposed to a connection failure. */
function isSaid(reason: unknown): boolean {
  return !(reason instanceof CallFailure) || reason.kind === "status" || reason.kind === "aborted";
}

function toRegistration({ schemaId, version, isNewVersion, fingerprint }: RegisterSchemaResponse): Registration {
  return jsonable({ schemaId, version, isNewVersion, fingerprint });
}

function toRegistered(answer: GetSchemaResponse): RegisteredSchema {
  const { subject, schemaId, version, description, createdBy, tags, fingerprint } = answer;
  return jsonable({
    subject,
    schemaId,
    version,
    type: answer.schemaType as SchemaType,
    definition: unwrapDefinition(answer.schemaDefinition),
    description,
    createdAtMs: Number(answer.createdAt) * 1_000,
    createdBy,
    tags: [...tags],
    fingerprint,
    compatibility: answer.compatibilityMode as Compatibility,
  });
}
