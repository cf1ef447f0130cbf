// Danube 0.22 rebuilt the schema registry. An earlier one serves the same calls, but has other payload formats, and can
// lose a registered version. Brokers do not report their release, so the client recognizes it by how it returns a schema.

import { type GetSchemaResponse, getLatestSchema, getSchema } from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { CallOptions } from "../cluster/connections/broker-client.ts";
import { directTarget } from "../cluster/connections/connection-pool.ts";
import { upgradeAdvice } from "../cluster/connections/old-brokers.ts";
import { optionalTimeoutMs } from "../cluster/operations/optional-query.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import { timeLimit } from "../lib/timeout.ts";
import { hasDefinition } from "../schema/schema.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { RpcMethod } from "../wire/rpc.ts";

type SendCall = <I, O>(url: string, rpc: RpcMethod<I, O>, request: Partial<I>, limits: CallOptions) => Promise<O>;

/** The subject that is looked up before a call that has none. It need not exist. */
const anySubject = "any";

/** A current registry words a missing schema differently, and does not require `ManageSchema` for a lookup. */
const oldFailurePattern = /^(Schema not found for (subject|ID): |no binding grants ManageSchema on )/;
const oldRecordPattern = /^\{"(Avro|JsonSchema)":\{/;

/**
 * Returns a function that sends a registry call, or rejects with `UNSUPPORTED` if the broker's registry is old. The
 * first call to a broker is preceded by a schema lookup, unless it is one.
 */
export function rejectingOldRegistries({ brokers, currentRegistries: currentUrls }: Cluster): SendCall {
  const lookUp: SendCall = async (url, rpc, request, limits) => {
    const response = await brokers.unary(directTarget(url), rpc, request, limits).catch((reason) => {
      if (isStatusFailure(reason) && oldFailurePattern.test(reason.message)) {
        throw oldRegistryError();
      }
      if (hasStatus(reason, Code.NotFound)) {
        currentUrls.add(url);
      }
      throw reason;
    });
    if (isOldRecord(response as GetSchemaResponse)) {
      throw oldRegistryError();
    }
    currentUrls.add(url);
    return response;
  };

  return async (url, rpc, request, limits) => {
    if (rpc.name === getLatestSchema.name || rpc.name === getSchema.name) {
      return lookUp(url, rpc, request, limits);
    }
    if (!currentUrls.has(url)) {
      const { subject = anySubject } = request as { subject?: string };
      await lookUp(url, getLatestSchema, { subject }, limits).catch((reason) => {
        // A client that may not look up schemas is denied the call too, whose error names the permission that it needs.
        if (!hasStatus(reason, Code.NotFound) && !hasStatus(reason, Code.PermissionDenied)) {
          throw reason;
        }
      });
    }
    return brokers.unary(directTarget(url), rpc, request, limits);
  };
}

/**
 * Rejects with `UNSUPPORTED` if the registry is old. Makes one short attempt, and resolves if that fails. Makes no call
 * once the client has seen a current registry.
 */
export async function rejectOldRegistry(
  cluster: Cluster,
  subject: string | undefined,
  callerSignal: AbortSignal,
): Promise<void> {
  const { seeds, currentRegistries, attemptTimeoutMs: timeoutMs } = cluster;
  if (currentRegistries.size > 0) {
    return;
  }
  const { signal, end } = timeLimit(optionalTimeoutMs(), callerSignal);
  const send = rejectingOldRegistries(cluster);
  const query = (url: string) => send(url, getLatestSchema, { subject: subject ?? anySubject }, { timeoutMs, signal });
  try {
    await seeds.query(query, (reason) => isDanubeError(reason) || hasStatus(reason, Code.NotFound));
  } catch (reason) {
    if (isDanubeError(reason) && reason.code === "UNSUPPORTED") {
      throw reason;
    }
  } finally {
    end();
  }
}

/**
 * An old registry returns its internal record instead of the definition: `"String"`, or
 * `{"Avro":{"raw_schema":"…","fingerprint":"…"}}`. A JSON Schema can look like that, but cannot contain its own hash.
 */
function isOldRecord({ schemaType, schemaDefinition, fingerprint }: GetSchemaResponse): boolean {
  const text = new TextDecoder().decode(schemaDefinition);
  return hasDefinition(schemaType) ? oldRecordPattern.test(text) && text.includes(fingerprint) : text !== "";
}

function hasStatus(reason: unknown, status: number): boolean {
  return isStatusFailure(reason) && reason.status === status;
}

function oldRegistryError(): DanubeError {
  return new DanubeError(
    "UNSUPPORTED",
    `the broker's schema registry is too old, and has other formats; ${upgradeAdvice}; after the upgrade, register the schemas again, because the new registry does not read the old data`,
  );
}
