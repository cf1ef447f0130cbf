import { DispatchStrategy, ProducerAccessMode, type ProducerRequest } from "../../../gen/danube/danube_api_pb.ts";
import { resolveTopicName } from "./topic-name.ts";

/** What a CreateProducer call asks for. */
export interface RequestedProducer {
  readonly name: string;
  /** The full name of the topic. */
  readonly topic: string;
  readonly exclusive: boolean;
  /** `undefined` if the request has an unknown dispatch strategy. */
  readonly reliable: boolean | undefined;
  /** The subject of a schema in the registry. */
  readonly subject: string | undefined;
}

export function toRequestedProducer(request: ProducerRequest): RequestedProducer {
  const { producerName, topicName, producerAccessMode, dispatchStrategy = DispatchStrategy.NonReliable } = request;
  const isKnown = (Object.values(DispatchStrategy) as readonly number[]).includes(dispatchStrategy);
  return {
    name: producerName,
    topic: resolveTopicName(topicName),
    exclusive: producerAccessMode === ProducerAccessMode.Exclusive,
    reliable: isKnown ? dispatchStrategy === DispatchStrategy.Reliable : undefined,
    subject: request.schemaRef?.subject,
  };
}
