import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import type { AdminServiceOptions } from "./cluster.ts";

const ofDeadLetter =
  /^x-(original-(topic|subscription|topic-offset|producer-id|broker-addr)|poison-policy|delivery-attempt|failure-reason)$/;

/** The calls of 0.17 that read a topic's log. A broker that does not serve the topic finds an empty one. */
export function registerStoredMessages(router: ConnectRouter, { broker, shared, around }: AdminServiceOptions): void {
  const { method } = TopicAdmin;
  const logOf = (topic: string) => broker.loaded.get(topic)?.log ?? [];
  const read = (topic: string, from: bigint, count: number) => logOf(topic).slice(Number(from), Number(from) + count);

  router.rpc(method.peekMessages, ({ topic, startOffset, count }, context) =>
    around("PeekMessages", context, () => ({
      topic,
      messages: read(topic, startOffset, Math.min(count || 1, 100)).map(({ offset, message }) => {
        const { publishTime, producerName, payload, attributes, routingKey = "" } = message;
        return { offset, publishTime, producerName, payload, attributes, routingKey };
      }),
    })),
  );
  router.rpc(method.getTopicTimeRange, ({ name: topic }, context) =>
    around("GetTopicTimeRange", context, () => {
      const first = logOf(topic).at(0);
      const last = logOf(topic).at(-1);
      if (!first || !last) {
        return { topic };
      }
      const times = { earliestPublishTime: first.message.publishTime, latestPublishTime: last.message.publishTime };
      return { topic, hasMessages: true, minOffset: first.offset, maxOffset: last.offset, ...times };
    }),
  );
  router.rpc(method.seekSubscription, ({ topic, subscription, toOffset, toTimestampNs: time }, context) =>
    around("SeekSubscription", context, () => {
      const served = broker.loaded.get(topic);
      if (toOffset === undefined && time === undefined) {
        throw new ConnectError("must specify either to_offset or to_timestamp_ns", Code.InvalidArgument);
      }
      if (!served) {
        // Real brokers may store a position all the same, which the owner overwrites.
        throw new ConnectError("topic storage unavailable", Code.NotFound);
      }
      // As 0.17 does, with no regard to the units.
      const atTime = () => served.log.find(({ message }) => message.publishTime >= (time as bigint))?.offset;
      const resolvedOffset = toOffset ?? atTime() ?? BigInt(served.log.length);
      served.seek(subscription, resolvedOffset);
      return { success: true, topic, subscription, resolvedOffset };
    }),
  );
  router.rpc(method.replayDlq, ({ topic, subscription, dlqTopic, maxMessages, startOffset }, context) =>
    around("ReplayDlq", context, async () => {
      const policy = shared.metadata.topics.get(topic)?.policies.get(subscription)?.policy;
      const source = dlqTopic || policy?.deadLetterTopic || `${topic}/${subscription}-dlq`;
      const letters = read(source, startOffset, Math.min(maxMessages || 100, 1_000));
      for (const { message } of letters) {
        const { payload, routingKey: key, producerName: producer, schemaId, schemaVersion } = message;
        const attributes = {
          ...Object.fromEntries(Object.entries(message.attributes).filter(([name]) => !ofDeadLetter.test(name))),
          "x-danube-replayed-from-dlq": source,
          "x-danube-replayed-subscription": subscription,
        };
        await shared.publish(topic, payload, { attributes, key, producer, schemaId, schemaVersion });
      }
      const counts = { replayedCount: letters.length, lastReplayedOffset: letters.at(-1)?.offset ?? startOffset };
      return { success: true, sourceDlqTopic: source, targetTopic: topic, ...counts };
    }),
  );
}
