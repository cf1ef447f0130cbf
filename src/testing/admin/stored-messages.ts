import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { sleep } from "../../lib/timers.ts";
import type { LogEntry } from "../consumers/stored-message.ts";
import { brokerProducer } from "../topics/dead-letters.ts";
import type { AdminServiceOptions } from "./cluster.ts";
import { checkOwner, checkReadable } from "./routing.ts";

const deadLetterAttributePattern =
  /^x-(original-(topic|subscription|topic-offset|producer-id|broker-addr)|poison-policy|delivery-attempt|failure-reason)$/;

const seekPageSize = 1_000;
/** The time after which a broker gives up a read. */
const readLimitMs = 150;

/** Registers the RPCs that read a topic's log. While the topic has no owner, a broker sees an empty log. */
export function registerStoredMessages(router: ConnectRouter, options: AdminServiceOptions): void {
  const { broker, clusterContext, intercept } = options;
  const { method } = TopicAdmin;
  const { faults } = clusterContext.dispatch;
  /**
   * The messages at which a cold read has already failed. A later read that starts at one of these messages succeeds.
   */
  const cached = new WeakSet<LogEntry>();

  function read(topic: string, from: bigint | number, count: number): LogEntry[] {
    checkReadable(options, topic);
    const log = broker.openLog(topic);
    const first = log[Number(from)];
    if (faults.has("cold-reads-give-up") && first && first !== log.at(-1) && !cached.has(first)) {
      cached.add(first);
      return [];
    }
    const exportedLength = clusterContext.metadata.topics.get(topic)?.storedLength ?? 0;
    // Opening the next file of a large log can also take too long, which ends the read.
    const endsAtExport = faults.has("long-log-hides-end") && from < exportedLength;
    const end = Math.min(Number(from) + count, endsAtExport ? exportedLength : log.length);
    return first && isOutOfReach(topic, first) ? [] : log.slice(Number(from), end);
  }

  /** A broker finds a message that is not cached by reading from the start of the log, so the first two are in reach. */
  function isOutOfReach(topic: string, { offset }: LogEntry): boolean {
    const isLastUncached = broker.loadedTopics.get(topic)?.loadedLength === Number(offset) + 1;
    return faults.has("long-log-hides-end") && isLastUncached && offset > 1n;
  }

  /**
   * Finds the offset of the first message published at or after `time`. Like a real broker, it searches page by page,
   * ignores time units, and returns the end of the log if a page is empty.
   */
  function offsetAt(topic: string, time: bigint): bigint {
    for (let from = 0; ; from += seekPageSize) {
      const page = read(topic, from, seekPageSize);
      const found = page.find(({ message }) => message.publishTime >= time);
      if (found || page.length === 0) {
        return found?.offset ?? BigInt(broker.openLog(topic).length);
      }
    }
  }

  router.rpc(method.peekMessages, ({ topic, startOffset, count }, context) =>
    intercept("PeekMessages", context, async () => {
      const entries = read(topic, startOffset, Math.min(count || 1, 100));
      if (entries.length === 0 && startOffset < broker.openLog(topic).length) {
        await sleep(readLimitMs);
      }
      return {
        topic,
        messages: entries.map(({ offset, message }) => {
          const { publishTime, producerName, payload, attributes, routingKey = "" } = message;
          return { offset, publishTime, producerName, payload, attributes, routingKey };
        }),
      };
    }),
  );
  router.rpc(method.getTopicTimeRange, ({ name: topic }, context) =>
    intercept("GetTopicTimeRange", context, () => {
      checkReadable(options, topic);
      const newest = broker.openLog(topic).at(-1);
      if (!newest) {
        return { topic };
      }
      const [first] = read(topic, 0, 1);
      const last = first && isOutOfReach(topic, newest) ? first : newest;
      const earliestPublishTime = first?.message.publishTime ?? 0n;
      const times = { earliestPublishTime, latestPublishTime: last.message.publishTime };
      return { topic, hasMessages: true, minOffset: first?.offset ?? 0n, maxOffset: last.offset, ...times };
    }),
  );
  router.rpc(method.seekSubscription, ({ topic, subscription, toOffset, toTimestampNs: time }, context) =>
    intercept("SeekSubscription", context, () => {
      checkOwner(options, topic);
      const loadedTopic = broker.loadedTopics.get(topic);
      if (toOffset === undefined && time === undefined) {
        throw new ConnectError("must specify either to_offset or to_timestamp_ns", Code.InvalidArgument);
      }
      const resolvedOffset = toOffset ?? offsetAt(topic, time as bigint);
      if (!loadedTopic) {
        // Real brokers may still store a cursor, which the owner then overwrites.
        throw new ConnectError("topic storage unavailable", Code.NotFound);
      }
      loadedTopic.seek(subscription, resolvedOffset);
      return { success: true, topic, subscription, resolvedOffset };
    }),
  );
  router.rpc(method.replayDlq, ({ topic, subscription, dlqTopic, maxMessages, startOffset }, context) =>
    intercept("ReplayDlq", context, async () => {
      const policy = clusterContext.metadata.topics.get(topic)?.policies.get(subscription)?.policy;
      const source = dlqTopic || policy?.deadLetterTopic || `${topic}/${subscription}-dlq`;
      const isRequested = ({ message: { attributes } }: LogEntry) =>
        (attributes["x-original-subscription"] ?? subscription) === subscription &&
        (attributes["x-original-topic"] ?? topic) === topic;
      const deadLetters = read(source, startOffset, Number.POSITIVE_INFINITY)
        .filter(isRequested)
        .slice(0, Math.min(maxMessages || 100, 1_000));
      for (const { message } of deadLetters) {
        const { payload, routingKey: key, schemaId, schemaVersion } = message;
        const attributes = {
          ...Object.fromEntries(
            Object.entries(message.attributes).filter(([name]) => !deadLetterAttributePattern.test(name)),
          ),
          "x-danube-replayed-from-dlq": source,
          "x-danube-replayed-subscription": subscription,
        };
        const keyAndSchema = faults.has("replay-drops-key-and-schema") ? {} : { key, schemaId, schemaVersion };
        await clusterContext.publish(topic, payload, { attributes, producer: brokerProducer, ...keyAndSchema });
      }
      const counts = {
        replayedCount: deadLetters.length,
        lastReplayedOffset: deadLetters.at(-1)?.offset ?? startOffset,
      };
      return { success: true, sourceDlqTopic: source, targetTopic: topic, ...counts };
    }),
  );
}
