import { DispatchStrategy, ProducerAccessMode, ProducerRequestSchema } from "../../../gen/danube/danube_api_pb.ts";
import * as v04 from "../../../gen/danube_0_4/danube_api_pb.ts";
import * as v05 from "../../../gen/danube_0_5/danube_api_pb.ts";
import { requireKnownType, type TopicInlineSchema } from "../schema/inline-schema.ts";
import { decode } from "../server/prost.ts";
import type { TopicRetention } from "../types.ts";
import { hasFeature, type Version } from "../versions/features.ts";

/** A CreateProducer request, normalized across protocol versions. */
export interface RequestedProducer {
  readonly requestId: bigint;
  readonly name: string;
  readonly topic: string;
  readonly exclusive: boolean;
  /** The requested dispatch strategy, or `"missing"` or `"unknown"` if the request has no valid one. */
  readonly dispatch: RequestedDispatch | "missing" | "unknown";
  /** The inline schema to store with a new topic. */
  readonly schema: TopicInlineSchema | undefined;
  /** The subject of a schema in the registry. */
  readonly subject: string | undefined;
}

interface RequestedDispatch {
  readonly reliable: boolean;
  readonly retention?: TopicRetention | undefined;
}

/**
 * Returns a function that decodes CreateProducer requests like a broker of the given version, with the same decoding
 * errors.
 */
export function createProducerRequestDecoder(version: Version): (bytes: Uint8Array) => RequestedProducer {
  if (hasFeature(version, "reliableOptions")) {
    return decodeWithReliableOptions;
  }
  return hasFeature(version, "inlineSchema") ? decodeWithInlineSchema : decodeWithSubject;
}

function decodeWithReliableOptions(bytes: Uint8Array): RequestedProducer {
  const request = decode(v04.ProducerRequestSchema, bytes);
  const { schema, dispatchStrategy } = request;
  return {
    ...readCommonFields(request),
    dispatch: dispatchStrategy ? toDispatch(dispatchStrategy) : "missing",
    schema: schema && { name: schema.name, type: schema.typeSchema, definition: schema.schemaData },
    subject: undefined,
  };
}

function decodeWithInlineSchema(bytes: Uint8Array): RequestedProducer {
  const request = decode(v05.ProducerRequestSchema, bytes);
  const { schema, dispatchStrategy = DispatchStrategy.NonReliable } = request;
  const definition = schema?.schemaData ?? new Uint8Array();
  return {
    ...readCommonFields(request),
    dispatch: dispatchFromEnum(dispatchStrategy),
    // These brokers validate the schema type immediately, in order to log it. Earlier versions validate it only when
    // they create a topic.
    schema: schema && requireKnownType({ name: schema.name, type: schema.typeSchema, definition }),
    subject: undefined,
  };
}

function decodeWithSubject(bytes: Uint8Array): RequestedProducer {
  const request = decode(ProducerRequestSchema, bytes);
  return {
    ...readCommonFields(request),
    dispatch: dispatchFromEnum(request.dispatchStrategy ?? DispatchStrategy.NonReliable),
    schema: undefined,
    subject: request.schemaRef?.subject,
  };
}

/** The fields that all protocol versions share. */
interface CommonFields {
  requestId: bigint;
  producerName: string;
  topicName: string;
  producerAccessMode: number;
}

function readCommonFields({ requestId, producerName, topicName, producerAccessMode }: CommonFields) {
  const exclusive = producerAccessMode === ProducerAccessMode.Exclusive;
  return { requestId, name: producerName, topic: topicName, exclusive };
}

function dispatchFromEnum(strategy: number): RequestedDispatch | "missing" {
  const isKnown = (Object.values(DispatchStrategy) as readonly number[]).includes(strategy);
  return isKnown ? { reliable: strategy === DispatchStrategy.Reliable } : "missing";
}

function toDispatch({ strategy, reliableOptions }: v04.TopicDispatchStrategy): RequestedDispatch | "unknown" {
  if (dispatchFromEnum(strategy) === "missing") {
    return "unknown";
  }
  // If the reliable strategy is requested without options, the broker silently uses non-reliable dispatch.
  if (strategy !== v04.DispatchStrategy.Reliable || !reliableOptions) {
    return { reliable: false };
  }
  const { segmentSize, retentionPolicy, retentionPeriod } = reliableOptions;
  const expires = retentionPolicy === v04.RetentionPolicy.RetainUntilExpire;
  return {
    reliable: true,
    retention: {
      segmentSizeMb: Number(segmentSize),
      retention: expires ? "until-expired" : "until-acknowledged",
      retentionSeconds: Number(retentionPeriod),
    },
  };
}
