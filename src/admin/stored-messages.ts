// Operations on the stored messages of reliable topics. They require Danube 0.17 or later.

import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { explainConsumerStall, peekMessages } from "../../gen/danube_admin/danube_admin_wire.ts";
import { DanubeError } from "../errors.ts";
import { checkInteger, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import { readStored, storedRangeOf } from "../protocol/stored-log.ts";
import { forgetSubscription } from "../protocol/subscription-epochs.ts";
import { hasConsumers, recordOf, toDiagnosis } from "../protocol/topic-admin.ts";
import type { AdminSubscriptions, AdminTopics, PeekedMessage } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { has } from "./errors.ts";
import { type OwnedPart, ownedParts } from "./owners.ts";
import { replay } from "./replay.ts";
import { checkPosition, offsetOfPartitions, publishTimeOf, seek } from "./seek.ts";

const { getSubscriptionFailurePolicy } = TopicAdmin.method;
/** Maximum number of messages per request. */
const pageSize = 100;

async function logsOf(calls: AdminCalls, topic: string, offset?: unknown): Promise<OwnedPart[]> {
  const parts = await ownedParts(calls, topic);
  if (parts.some(({ dispatch }) => dispatch !== "reliable")) {
    throw new DanubeError("DISPATCH_MISMATCH", `${topic} is non-reliable and does not store messages`);
  }
  if (typeof offset === "number" && parts.length > 1) {
    throw offsetOfPartitions(topic);
  }
  return parts;
}

/** Returns the offset and publish time of the first or last stored message. Reads the message if `time` is unknown. */
async function boundOf(
  { topic, ask }: OwnedPart,
  offset: number,
  time: number | undefined,
): Promise<{ offset: number; publishedAt: Date }> {
  if (time !== undefined) {
    return { offset, publishedAt: publishTimeOf(time) };
  }
  const [message] = await readStored(ask, topic, offset, 1);
  return { offset: Number(message.offset), publishedAt: publishTimeOf(Number(message.publishTime)) };
}

export function createTopicReads(calls: AdminCalls): Pick<AdminTopics, "peek" | "timeRange"> {
  async function peekOne({ topic, ask }: OwnedPart, from: number, limit: number): Promise<PeekedMessage[]> {
    const found: PeekedMessage[] = [];
    for (let next = from; found.length < limit; ) {
      const count = Math.min(pageSize, limit - found.length);
      let { messages } = await ask(peekMessages, { topic, startOffset: BigInt(next), count });
      // An empty response means either that the log has ended or that the read timed out.
      if (messages.length === 0) {
        if (next >= (await storedRangeOf(ask, topic)).end) {
          break;
        }
        messages = await readStored(ask, topic, next, count);
      }
      for (const { offset, payload: bytes, routingKey, attributes, producerName: producer, publishTime } of messages) {
        const publishedAt = publishTimeOf(Number(publishTime));
        const text = () => new TextDecoder().decode(bytes);
        found.push({
          topic,
          offset: Number(offset),
          bytes,
          text,
          key: routingKey || undefined,
          attributes,
          producer,
          publishedAt,
        });
        next = Number(offset) + 1;
      }
    }
    return found;
  }

  return {
    async peek(topic, options = {}) {
      checkOptions("the options of peek()", options, ["from", "limit"]);
      const { from = 0, limit = 10 } = options;
      checkInteger("from", from, 0, Number.MAX_SAFE_INTEGER);
      checkInteger("limit", limit, 1);
      const parts = await logsOf(calls, topic, options.from);
      return (await Promise.all(parts.map((part) => peekOne(part, from, limit)))).flat();
    },
    async timeRange(name) {
      const ranges = (await logsOf(calls, name)).map(async (part) => {
        const { topic, ask } = part;
        const { first, end, firstAt, lastAt } = await storedRangeOf(ask, topic);
        if (end === 0) {
          return { topic, first: undefined, last: undefined };
        }
        return { topic, first: await boundOf(part, first, firstAt), last: await boundOf(part, end - 1, lastAt) };
      });
      return Promise.all(ranges);
    },
  };
}

export function createSubscriptionMoves(
  calls: AdminCalls,
): Pick<AdminSubscriptions, "explain" | "seek" | "replayDeadLetters"> {
  const diagnose = (parts: readonly OwnedPart[], subscription: string) =>
    Promise.all(
      parts.map(async ({ topic, ask }) => ({
        topic,
        ...toDiagnosis(await ask(explainConsumerStall, { topic, subscription }), subscription),
      })),
    );

  /** Rejects if the subscription may have consumers, because they would discard replayed messages as duplicates. */
  async function checkNoConsumers(name: string, subscription: string, { topic, ask }: OwnedPart): Promise<void> {
    const diagnosis = toDiagnosis(await ask(explainConsumerStall, { topic, subscription }), subscription);
    const isConsumed = hasConsumers(diagnosis);
    const what = `subscription ${subscription} of ${name}`;
    if (isConsumed) {
      throw new DanubeError("EXCLUSIVE_CONSUMER", `${what} has active consumers; close them first`);
    }
    // A subscription that has ever had a consumer has a failure policy.
    if (isConsumed === undefined && (await recordOf(ask, topic, subscription)).hasPolicy) {
      const problem = `cannot determine whether ${what} has consumers (${diagnosis.diagnosis})`;
      throw new DanubeError("EXCLUSIVE_CONSUMER", `${problem}; close any consumers, unsubscribe, and seek again`);
    }
  }

  async function deadLettersOf(topic: string, subscription: string): Promise<string> {
    const { failurePolicy } = await calls.call(getSubscriptionFailurePolicy, { topic, subscription }, topic);
    if (!failurePolicy?.deadLetterTopic) {
      const words = `the failure policy of subscription ${subscription} of ${topic} has no dead-letter topic`;
      throw new DanubeError("TOPIC_NOT_FOUND", `${words}; set "deadLetterTopic" to replay client-side dead letters`);
    }
    return failurePolicy.deadLetterTopic;
  }

  return {
    async explain(topic, subscription) {
      checkNonEmptyString("subscription", subscription);
      return diagnose(await ownedParts(calls, topic), subscription);
    },
    async seek(name, subscription, to) {
      checkNonEmptyString("subscription", subscription);
      checkPosition("to", to);
      const parts = await logsOf(calls, name, to);
      await Promise.all(parts.map((part) => checkNoConsumers(name, subscription, part)));
      forgetSubscription(name, subscription);
      return Promise.all(
        parts.map(async ({ topic, ask }) => ({ topic, offset: await seek(ask, topic, subscription, to) })),
      );
    },
    async replayDeadLetters(name, subscription, options = {}) {
      checkNonEmptyString("subscription", subscription);
      checkOptions("the options of replayDeadLetters()", options, ["deadLetterTopic", "from", "limit"]);
      const { deadLetterTopic, from = 0, limit = Number.MAX_SAFE_INTEGER } = options;
      checkInteger("from", from, 0, Number.MAX_SAFE_INTEGER);
      checkInteger("limit", limit, 1, Number.MAX_SAFE_INTEGER);
      const parts = await logsOf(calls, name, options.from);
      // Check for broker support first: this call rejects with UNSUPPORTED on older brokers.
      await diagnose(parts, subscription);
      const sources = await Promise.all(
        parts.map(({ topic }) => deadLetterTopic ?? deadLettersOf(topic, subscription)),
      );
      const routes = parts.map(async (target, i) => {
        const [source] = await logsOf(calls, sources[i] as string, from).catch((error) => {
          // Brokers create the topic only when they write the first dead letter.
          if (has(error, "TOPIC_NOT_FOUND") && !deadLetterTopic) {
            return [];
          }
          throw error;
        });
        return { target, source };
      });
      const request = { subscription, from, limit, isOfBrokers: deadLetterTopic === undefined };
      return replay(calls, await Promise.all(routes), request);
    },
  };
}
