import {
  createProducer,
  DispatchStrategy,
  ProducerAccessMode,
  type SchemaReference,
} from "../../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../../cluster/connections/broker-client.ts";
import type { Target } from "../../cluster/connections/connection-pool.ts";
import { classify } from "../../cluster/errors/error-table.ts";
import type { Dispatch } from "../../cluster/topics/dispatch.ts";
import type { RegistryClient } from "../../registry/registry-client.ts";
import type { ResolvedSchema } from "../../registry/resolve.ts";
import type { Codec, SchemaTag } from "../../schema/encode.ts";
import type { Schema } from "../../schema/schema.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import type { Access } from "./access.ts";

/** The requested settings of a producer. */
interface ProducerSettings {
  /** The name of the topic or partition. */
  readonly topic: string;
  readonly name: string;
  readonly access: Access;
  readonly dispatch: Dispatch;
  /** Whether the topic is known to use the requested dispatch mode, in which case detection is skipped. */
  readonly isDispatchKnown: boolean;
  /** Whether the last lookup did not find the topic, in which case creating the producer may create the topic. */
  readonly isNew: boolean;
  readonly wasRegistered?: boolean;
}

/** The result of CreateProducer. */
interface CreatedProducer {
  readonly producerId: bigint;
  /** The topic's dispatch mode, which may differ from the requested mode. */
  readonly dispatch: Dispatch;
  /** The schema ID and version to attach to messages, or `undefined` if they carry none. */
  readonly schemaTag: SchemaTag | undefined;
}

/** Calls CreateProducer for a topic or partition. Rejects with `CallFailure` or `DanubeError`. */
export type CreateProducerCall = (
  target: Target,
  settings: ProducerSettings,
  limits: CallOptions & { signal: AbortSignal },
) => Promise<CreatedProducer>;

/**
 * Returns a function that calls CreateProducer. It resolves the schema on first use, and again after the registry was
 * reset. Pass `registry` only if the schema has a subject.
 */
export function createProducerCall(
  brokers: BrokerClient,
  schema: Schema<never, unknown> & Codec,
  registry?: RegistryClient,
): CreateProducerCall {
  let cachedSchema: ResolvedSchema | undefined;

  function forget(stale: ResolvedSchema, { resolver }: RegistryClient): void {
    // Another partition may have noticed first.
    if (cachedSchema === stale) {
      cachedSchema = undefined;
      resolver.invalidate(stale.reference.subject);
    }
  }

  /** CreateProducer specifies only the subject, so it does not reveal that the registry has lost or reused the ID. */
  async function refresh(known: ResolvedSchema, client: RegistryClient, target: Target, signal: AbortSignal) {
    if (!(await client.isStale(known, target))) {
      return known;
    }
    forget(known, client);
    cachedSchema ??= await client.resolver.resolve(schema, signal);
    return cachedSchema ?? known;
  }

  async function create(
    target: Target,
    { topic, name, access, dispatch, isDispatchKnown }: ProducerSettings,
    limits: CallOptions,
    schemaRef?: SchemaReference,
  ): Promise<CreatedProducer> {
    const request = (requested: Dispatch) =>
      brokers.unary(
        target,
        createProducer,
        {
          producerName: name,
          topicName: topic,
          producerAccessMode: access === "exclusive" ? ProducerAccessMode.Exclusive : ProducerAccessMode.Shared,
          dispatchStrategy: requested === "reliable" ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable,
          schemaRef,
        },
        limits,
      );
    const { producerId } = await request(dispatch);
    // Every topic accepts a non-reliable producer, so only a reliable request reveals the dispatch. The topic exists by
    // now, so that request cannot create it.
    const isReliable =
      dispatch === "non-reliable" && !isDispatchKnown && (await request("reliable").catch(ignoreDispatchMismatch));
    return { producerId, dispatch: isReliable ? "reliable" : dispatch, schemaTag: schema.schemaTag };
  }

  return async (target, settings, limits) => {
    // The resolver merges concurrent lookups from several partitions into one registry request.
    cachedSchema ??= await registry?.resolver.resolve(schema, limits.signal);
    if (!cachedSchema || !registry) {
      return create(target, settings, limits);
    }
    const confirm = (known: ResolvedSchema) =>
      settings.wasRegistered ? refresh(known, registry, target, limits.signal) : known;
    // A broker creates a topic even if the subject is missing, and no later producer can bind it.
    const resolved = settings.isNew ? await confirm(cachedSchema) : cachedSchema;
    const created = await create(target, settings, limits, resolved.reference).catch((reason) => {
      if (classify("CreateProducer", reason, settings.topic).error.code === "SCHEMA_NOT_FOUND") {
        forget(resolved, registry);
      }
      throw reason;
    });
    return { ...created, schemaTag: await confirm(resolved) };
  };
}

function ignoreDispatchMismatch(reason: unknown): undefined {
  if (!isStatusFailure(reason) || reason.status !== Code.FailedPrecondition) {
    throw reason;
  }
}
