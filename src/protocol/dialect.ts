import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import type { CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import type { Codec, SchemaTag } from "../schema/encode.ts";
import type { Schema, SchemaType } from "../schema/schema.ts";
import type { Generation } from "../wire/generation.ts";

/** The retention settings of a reliable topic, for brokers that accept them in CreateProducer. */
export interface Retention {
  readonly segmentSizeMb: number;
  readonly retention: "until-acknowledged" | "until-expired";
  readonly retentionSeconds: number;
}

/** The requested settings of a producer. */
export interface ProducerSettings {
  /** The name of the topic or partition. */
  readonly topic: string;
  readonly name: string;
  readonly access: "shared" | "exclusive";
  readonly dispatch: "reliable" | "non-reliable";
  /** Whether the topic is known to use the requested dispatch mode, in which case detection is skipped. */
  readonly isDispatchKnown: boolean;
  /** The retention settings, or `undefined` for the defaults. */
  readonly retention: Retention | undefined;
  /** Whether the last lookup did not find the topic, in which case creating the producer may create the topic. */
  readonly isNew: boolean;
}

/** The result of CreateProducer. */
export interface CreatedProducer {
  readonly producerId: bigint;
  /**
   * The topic's dispatch mode, which may differ from the requested mode, or `undefined` if the broker does not report
   * it.
   */
  readonly dispatch: ProducerSettings["dispatch"] | undefined;
  readonly codec: Codec;
  /** The schema ID and version to attach to messages, or `undefined` if they carry none. */
  readonly schemaTag: SchemaTag | undefined;
}

/** Call options with a required signal. */
export type AbortableCallOptions = CallOptions & { signal: AbortSignal };

/** The settings and schema of a producer to create. */
interface ProducerRequest extends ProducerSettings {
  readonly schema: Schema<never, unknown> & Codec;
  /** The schema's subject and version in the registry. */
  readonly schemaRef: SchemaReference | undefined;
}

/** The schema assigned to a topic. */
export interface TopicSchema {
  /** The schema's subject in the registry. Danube 0.5 and earlier have no registry and report the schema name. */
  subject: string;
  /** The schema type, such as `"avro"` or `"json_schema"`. */
  type: SchemaType;
  /** The schema definition. It is an empty string if the schema type does not use a definition. */
  definition: string;
}

/** The calls that differ between protocol versions. */
export interface Dialect {
  readonly generation: Generation;
  /** Creates a producer on the broker. Rejects with `CallFailure` or `DanubeError`. */
  createProducer(target: Target, request: ProducerRequest, limits: AbortableCallOptions): Promise<CreatedProducer>;
  /**
   * Fetches the schema of a non-partitioned topic from the topic's owner. Resolves with `undefined` if the topic has no
   * schema. Defined only for brokers without a registry.
   */
  topicSchema?(target: Target, topic: string, limits: AbortableCallOptions): Promise<TopicSchema | undefined>;
}
