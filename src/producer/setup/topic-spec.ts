import type { ClientContext } from "../../context.ts";
import type { TopicSpec } from "../../provisioning/create-topic.ts";
import type { ResolvedProducerOptions } from "../options.ts";

/** Describes the topic that a producer creates if it is missing. */
export function topicSpecOf({ registry: { resolver } }: ClientContext, options: ResolvedProducerOptions): TopicSpec {
  const { topic, partitions, dispatch, subscriptions, create, name: producerName, schema } = options;
  const { subject } = schema;
  return {
    topic,
    partitions,
    dispatch,
    intent: create ? create.intent : undefined,
    subscriptions,
    producerName,
    subject,
    async beforeCreate(signal) {
      // A broker creates a topic even if the subject is missing, and the registry may have been lost with the topic.
      if (subject !== undefined) {
        resolver.invalidate(subject);
        await resolver.resolve(schema, signal);
      }
    },
  };
}
