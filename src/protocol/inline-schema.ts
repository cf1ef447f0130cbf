import {
  getSchema as getInlineSchema,
  type Schema as InlineSchema,
  Schema_TypeSchema as InlineType,
} from "../../gen/danube_0_4/danube_api_wire.ts";
import type { BrokerClient } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { DanubeError } from "../errors.ts";
import type { EventLog } from "../events.ts";
import { unlessAborted } from "../lib/abort.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import { isSameDefinition } from "../schema/definitions.ts";
import type { Codec } from "../schema/encode.ts";
import { rejectInt64Wrapper } from "../schema/primitives.ts";
import type { Schema, SchemaType } from "../schema/schema.ts";
import { CallFailure, isStatusFailure } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { Generation } from "../wire/generation.ts";
import type { AbortableCallOptions, Dialect, ProducerSettings, TopicSchema } from "./dialect.ts";
import { requiresNewerProtocol } from "./version-mismatch.ts";

// Danube 0.5 and earlier have no registry. A topic keeps the schema that it was created with (a name, a type and, for
// JSON, a definition) and reports it to consumers. These brokers never compare schemas, so the client compares them
// where possible.

export interface InlineDialectOptions {
  brokers: BrokerClient;
  events: EventLog;
}

/** The differences between the protocol versions with inline schemas. */
export interface InlineDialectTraits {
  readonly generation: Generation;
  /**
   * Whether concurrent GetSchema calls are safe. If they are not, the client sends them one at a time and only when the
   * application requests a schema.
   */
  readonly getSchemaIsSafe: boolean;
  /** Whether the broker rejects a producer whose dispatch mode differs from the topic's. */
  readonly comparesDispatch: boolean;
  /** Sends CreateProducer, and returns the producer ID. */
  create(
    target: Target,
    settings: ProducerSettings,
    schema: InlineSchema,
    limits: AbortableCallOptions,
  ): Promise<bigint>;
}

/** The schema name of a topic created by a producer without a schema. */
const defaultSchemaName = "bytes_schema";

export function inlineDialect(
  { brokers, events }: InlineDialectOptions,
  { generation, getSchemaIsSafe, comparesDispatch, create }: InlineDialectTraits,
): Dialect {
  const encoder = new TextEncoder();
  const runSerially = createSerialQueue();

  async function fetchTopicSchema(
    target: Target,
    topic: string,
    limits: AbortableCallOptions,
  ): Promise<TopicSchema | undefined> {
    try {
      const { schema } = await brokers.unary(target, getInlineSchema, { topic }, limits);
      return schema && fromWire(schema.name, schema.typeSchema, schema.schemaData);
    } catch (reason) {
      if (reason instanceof CallFailure && reason.status === Code.NotFound) {
        return undefined;
      }
      throw reason;
    }
  }

  /** Emulates how newer brokers treat a producer whose schema differs from the topic's. */
  function checkSchemaMatch(topic: string, requested: Schema<never, unknown>, actual: TopicSchema): void {
    const { subject = defaultSchemaName, definition, exact = false } = requested;
    const type = typeNames[wireType(requested)];
    if (actual.subject === subject && actual.type === type) {
      const differs = definition !== undefined && !isSameDefinition(definition, actual.definition);
      if (differs && exact) {
        throw new DanubeError("SCHEMA_MISMATCH", `${topic} has a different definition of schema ${subject}`);
      }
      if (differs) {
        warn(`${topic} has a different definition of schema ${subject}; the topic's definition is kept`);
      }
      return;
    }
    if (actual.subject === defaultSchemaName && actual.type === "bytes") {
      // Danube 0.6 or later binds such a topic to the first schema that a producer uses.
      warn(
        `${topic} was created without a schema, so the broker reports its schema type as "bytes" instead of reporting schema ${subject}`,
      );
      return;
    }
    const message = `schema mismatch for ${topic}: requested ${subject} (${type}), found ${actual.subject} (${actual.type})`;
    throw new DanubeError("SCHEMA_MISMATCH", message);
  }

  function warn(message: string): void {
    events.warn("SCHEMA_DIFFERS", message);
  }

  return {
    generation,
    topicSchema: (target, topic, limits) => {
      const query = () => fetchTopicSchema(target, topic, limits);
      return getSchemaIsSafe ? query() : runSerially(query, limits.signal);
    },
    async createProducer(target, { schema, ...wanted }, limits) {
      const { subject = defaultSchemaName, beforeRegistry, definition } = schema;
      rejectSchemaVersions(schema);
      rejectInt64Wrapper(schema, "encode");
      const typeSchema = wireType(schema);
      const schemaData = encoder.encode(definition ?? (typeSchema === InlineType.JSON ? "{}" : ""));
      const isUnsupportedType = typeSchema === InlineType.Bytes && (schema.type ?? "bytes") !== "bytes";
      const codec: Codec = beforeRegistry
        ? {
            subject,
            encode: (value) => beforeRegistry.encode(value),
            ...(beforeRegistry.decode && { decode: (bytes) => beforeRegistry.decode?.(bytes) }),
          }
        : schema;
      if (getSchemaIsSafe && schema.subject !== undefined && !wanted.isNew) {
        const actual = await fetchTopicSchema(target, wanted.topic, limits);
        if (actual) {
          checkSchemaMatch(wanted.topic, schema, actual);
        }
      }
      const producerId = await create(target, wanted, { name: subject, typeSchema, schemaData }, limits);
      if (isUnsupportedType) {
        warn(
          `Danube 0.5 and earlier do not support ${schema.type} schemas; the broker reports the type of schema ${subject} as "bytes"`,
        );
      }
      return {
        producerId,
        dispatch: comparesDispatch || wanted.isNew ? wanted.dispatch : undefined,
        codec,
        schemaTag: undefined,
      };
    },
  };
}

function rejectSchemaVersions({ subject, version }: Schema<never, unknown>): void {
  const minVersion = typeof version === "object" ? version.min : version;
  if (typeof minVersion === "number" && minVersion > 1) {
    const message = `cannot use version ${minVersion} of ${subject}: schema versions require Danube 0.6 or later`;
    throw new DanubeError("UNSUPPORTED", message, { cause: requiresNewerProtocol });
  }
}

function wireType({ type, beforeRegistry }: Schema<never, unknown>): InlineType {
  if (beforeRegistry) {
    return InlineType[beforeRegistry.type];
  }
  return type === "string" ? InlineType.String : type === "json_schema" ? InlineType.JSON : InlineType.Bytes;
}

const typeNames: Record<InlineType, SchemaType> = {
  [InlineType.Bytes]: "bytes",
  [InlineType.String]: "string",
  [InlineType.Int64]: "number",
  [InlineType.JSON]: "json_schema",
};

function fromWire(subject: string, type: number, data: Uint8Array): TopicSchema {
  return { subject, type: typeNames[type as InlineType] ?? "bytes", definition: new TextDecoder().decode(data) };
}

/** How long the broker may still be busy with a call that got no response. */
const cooldownMs = 5_000;

/** Runs calls one at a time. */
function createSerialQueue() {
  let tail: Promise<unknown> = Promise.resolve();
  let busyUntil = 0;

  async function run<T>(operation: () => Promise<T>, signal: AbortSignal): Promise<T> {
    // Wait at the start of the next call, so that no timer runs while the queue is empty.
    const busyMs = busyUntil - now();
    if (busyMs > 0) {
      await sleep(busyMs, signal);
    }
    signal.throwIfAborted();
    try {
      return await operation();
    } catch (reason) {
      busyUntil = isStatusFailure(reason) ? 0 : now() + cooldownMs;
      throw reason;
    }
  }

  return async <T>(operation: () => Promise<T>, signal: AbortSignal): Promise<T> => {
    const result = tail.then(() => run(operation, signal));
    tail = result.catch(() => {});
    return unlessAborted(result, signal);
  };
}
