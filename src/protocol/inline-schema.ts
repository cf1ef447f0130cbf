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
import { sameDefinition } from "../schema/definitions.ts";
import type { Codec } from "../schema/encode.ts";
import type { Schema, SchemaType } from "../schema/schema.ts";
import { CallFailure, isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";
import type { Generation } from "../wire/generation.ts";
import type { Dialect, Limits, TopicSchema, WantedProducer } from "./dialect.ts";
import { onlyLater } from "./version-mismatch.ts";

// Danube 0.5 and earlier have no registry. A topic keeps the schema that it was created with (a name, a type and, for
// JSON, a definition) and reports it to consumers. These brokers never compare schemas, so the client compares them
// where possible.

export interface InlineDialectOptions {
  brokers: BrokerClient;
  events: EventLog;
}

/** The differences between the protocol versions with inline schemas. */
export interface InlineGeneration {
  readonly generation: Generation;
  /**
   * Whether concurrent GetSchema calls are safe. If they are not, the client sends them one at a time and only when the
   * application requests a schema.
   */
  readonly getSchemaIsSafe: boolean;
  /** Whether the broker rejects a producer whose dispatch mode differs from the topic's. */
  readonly comparesDispatch: boolean;
  /** Sends CreateProducer, and returns the producer ID. */
  create(target: Target, wanted: WantedProducer, schema: InlineSchema, limits: Limits): Promise<bigint>;
}

/** The schema name of a topic created by a producer without a schema. */
const unnamed = "bytes_schema";

export function inlineDialect(
  { brokers, events }: InlineDialectOptions,
  { generation, getSchemaIsSafe, comparesDispatch, create }: InlineGeneration,
): Dialect {
  const encoder = new TextEncoder();
  const oneAtATime = createLine();

  async function topicSchema(target: Target, topic: string, limits: Limits): Promise<TopicSchema | undefined> {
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
  function compare(topic: string, wanted: Schema<never, unknown>, is: TopicSchema): void {
    const { subject = unnamed, definition, exact = false } = wanted;
    const type = typeNames[wireType(wanted)];
    if (is.subject === subject && is.type === type) {
      const differs = definition !== undefined && !sameDefinition(definition, is.definition);
      if (differs && exact) {
        throw new DanubeError("SCHEMA_MISMATCH", `${topic} has a different definition of schema ${subject}`);
      }
      if (differs) {
        warn(`${topic} has a different definition of schema ${subject}; the topic's definition is kept`);
      }
      return;
    }
    if (is.subject === unnamed && is.type === "bytes") {
      // Danube 0.6 or later binds such a topic to the first schema that a producer uses.
      warn(
        `${topic} was created without a schema, so the broker reports its schema type as "bytes" instead of reporting schema ${subject}`,
      );
      return;
    }
    const message = `schema mismatch for ${topic}: requested ${subject} (${type}), found ${is.subject} (${is.type})`;
    throw new DanubeError("SCHEMA_MISMATCH", message);
  }

  function warn(message: string): void {
    events.warn("SCHEMA_DIFFERS", message);
  }

  return {
    generation,
    topicSchema: (target, topic, limits) => {
      const ask = () => topicSchema(target, topic, limits);
      return getSchemaIsSafe ? ask() : oneAtATime(ask, limits.signal);
    },
    async createProducer(target, { schema, ...wanted }, limits) {
      const { subject = unnamed, beforeRegistry, definition } = schema;
      refuseVersions(schema);
      const typeSchema = wireType(schema);
      const schemaData = encoder.encode(definition ?? (typeSchema === InlineType.JSON ? "{}" : ""));
      const unknown = typeSchema === InlineType.Bytes && (schema.type ?? "bytes") !== "bytes";
      const codec: Codec = beforeRegistry
        ? {
            subject,
            encode: (value) => beforeRegistry.encode(value),
            ...(beforeRegistry.decode && { decode: (bytes) => beforeRegistry.decode?.(bytes) }),
          }
        : schema;
      if (getSchemaIsSafe && schema.subject !== undefined && !wanted.isNew) {
        const is = await topicSchema(target, wanted.topic, limits);
        if (is) {
          compare(wanted.topic, schema, is);
        }
      }
      const producerId = await create(target, wanted, { name: subject, typeSchema, schemaData }, limits);
      if (unknown) {
        warn(
          `Danube 0.5 and earlier do not support ${schema.type} schemas; the broker reports the type of schema ${subject} as "bytes"`,
        );
      }
      return {
        producerId,
        dispatch: comparesDispatch || wanted.isNew ? wanted.dispatch : undefined,
        codec,
        mark: undefined,
      };
    },
  };
}

function refuseVersions({ subject, version }: Schema<never, unknown>): void {
  const first = typeof version === "object" ? version.min : version;
  if (typeof first === "number" && first > 1) {
    const message = `cannot use version ${first} of ${subject}: schema versions require Danube 0.6 or later`;
    throw new DanubeError("UNSUPPORTED", message, { cause: onlyLater });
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
const afterSilenceMs = 5_000;

/** Runs calls one at a time. */
function createLine() {
  let last: Promise<unknown> = Promise.resolve();
  let busyUntil = 0;

  async function begin<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    // Wait at the start of the next call, so that no timer runs while the queue is empty.
    const busyMs = busyUntil - now();
    if (busyMs > 0) {
      await sleep(busyMs, signal);
    }
    signal.throwIfAborted();
    try {
      return await work();
    } catch (reason) {
      busyUntil = isAnswer(reason) ? 0 : now() + afterSilenceMs;
      throw reason;
    }
  }

  return async <T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> => {
    const mine = last.then(() => begin(work, signal));
    last = mine.catch(() => {});
    return unlessAborted(mine, signal);
  };
}
