import type { SchemaReference } from "../../gen/danube/danube_api_wire.ts";
import type { CallOptions } from "../cluster/broker-client.ts";
import type { Target } from "../cluster/connection-pool.ts";
import type { Codec, SchemaMark } from "../schema/encode.ts";
import type { Schema, SchemaType } from "../schema/schema.ts";
import type { Generation } from "../wire/generation.ts";

/** How long a reliable topic keeps its messages, for brokers that are told so with CreateProducer. */
export interface Retention {
  readonly segmentSizeMb: number;
  readonly retention: "until-acknowledged" | "until-expired";
  readonly retentionSeconds: number;
  /** Whether any option was given. */
  readonly chosen: boolean;
}

/** A producer as it is asked for. */
export interface WantedProducer {
  /** The topic, or the partition. */
  readonly topic: string;
  readonly name: string;
  readonly access: "shared" | "exclusive";
  readonly dispatch: "reliable" | "non-reliable";
  /** The topic is known to have this dispatch: it need not be found out. */
  readonly dispatchIsKnown: boolean;
  /** `undefined`: the default. */
  readonly retention: Retention | undefined;
  /** No broker knew the topic a moment ago: this may create it. */
  readonly isNew: boolean;
}

/** What came of it. */
export interface CreatedProducer {
  readonly producerId: bigint;
  /** The topic's, which need not be the one that was asked for. `undefined`: the broker does not tell. */
  readonly dispatch: WantedProducer["dispatch"] | undefined;
  readonly codec: Codec;
  /** `undefined`: messages say nothing of their schema. */
  readonly mark: SchemaMark | undefined;
}

/** There is always something that ends it. */
export type Limits = CallOptions & { signal: AbortSignal };

/** A producer with its schema. */
interface ProducerRequest extends WantedProducer {
  readonly schema: Schema<never, unknown> & Codec;
  /** What the registry knows the schema by. */
  readonly schemaRef: SchemaReference | undefined;
}

/** The schema that a topic has. */
export interface TopicSchema {
  /** The subject; at brokers before 0.6, which have no registry, the schema's name. */
  subject: string;
  /** The kind of definition. */
  type: SchemaType;
  /** The text of the definition, or `""` for the types that have none. */
  definition: string;
}

/** What one generation of brokers is told in its own way. */
export interface Dialect {
  readonly generation: Generation;
  /** Rejects with `CallFailure` or `DanubeError`. */
  createProducer(target: Target, request: ProducerRequest, limits: Limits): Promise<CreatedProducer>;
  /** Of brokers without a registry: the schema of a topic (not of a partitioned one), by its owner. `undefined` where it has none. */
  topicSchema?(target: Target, topic: string, limits: Limits): Promise<TopicSchema | undefined>;
}
