import { DispatchStrategy, TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { maxPartitions, namesAtBrokers } from "../cluster/topics/partition-layout.ts";
import { checkTopic } from "../cluster/topics/topic-name.ts";
import { DanubeError } from "../errors.ts";
import { checkInteger, checkNonEmptyString, checkOptions } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { sleep } from "../lib/timers.ts";
import { checkDispatch, type Dispatch, dispatchOfIntent, type Intent } from "../protocol/dispatch.ts";
import { CallFailure } from "../transport/call-failure.ts";
import type { AdminTopics, CreateTopicOptions, IntentTopicOptions, TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { deleteFromCluster } from "./delete-topic.ts";
import { has, says } from "./errors.ts";
import {
  checkName,
  deletedWith,
  namespaceOf,
  newTopicMs,
  partsOf,
  subscriptionsOf,
  summaryOf,
  topicNotFound,
  topicsIn,
} from "./find-topics.ts";
import { createTopicReads } from "./stored-messages.ts";

const { createTopic, deleteTopic, explainConsumerStall, listBrokerTopics, unloadTopic } = TopicAdmin.method;

export function createAdminTopics(calls: AdminCalls): AdminTopics {
  const { call } = calls;

  async function servedBy(broker: string): Promise<TopicSummary[]> {
    const { topics } = await call(listBrokerTopics, { brokerId: broker }, `broker ${broker}`);
    return topics.map(summaryOf);
  }

  /**
   * Rejects if brokers would confuse the topic with another topic that has a longer name. Clustered brokers look up the
   * owner by partial name, and deleting or unloading a topic on the wrong broker would damage both topics.
   */
  async function refuseMistaken({ topic, broker }: TopicSummary, all: readonly TopicSummary[]): Promise<void> {
    const longer = all.find((one) => one.topic !== topic && one.topic.startsWith(topic));
    if (longer && broker !== undefined && !(await servedBy(broker)).some((one) => one.topic === topic)) {
      throw new DanubeError(
        "TOPIC_CONFLICT",
        `cannot modify ${topic}: brokers confuse it with ${longer.topic} and would damage that topic`,
      );
    }
  }

  /**
   * Returns all topics in the namespace (`all`) and the entries that belong to `topic` (`parts`). Repeats the query
   * once if the dispatch mode is unexpected, because the mode of a new topic takes longest to propagate in a cluster.
   */
  async function look(topic: string, expected: Dispatch): Promise<{ all: TopicSummary[]; parts: TopicSummary[] }> {
    for (let isNew = false; ; isNew = true) {
      const all = await topicsIn(calls, namespaceOf(topic));
      const parts = partsOf(topic, all);
      if (isNew || parts.every(({ dispatch }) => dispatch === expected)) {
        return { all, parts };
      }
      await sleep(newTopicMs);
    }
  }

  /** Checks that the broker supports intents. Older brokers would ignore the intent and create a non-reliable topic. */
  async function checkIntents(topic: string, nearest: Dispatch): Promise<void> {
    await call(explainConsumerStall, { topic }, topic).catch((cause) => {
      const words = `topic intents require Danube 0.17 or later; the closest alternative is dispatch: "${nearest}"`;
      throw has(cause, "UNSUPPORTED") && cause.cause instanceof CallFailure
        ? new DanubeError("UNSUPPORTED", words, { cause })
        : cause;
    });
  }

  /** Creates one topic or partition. Returns `false` if it already exists. */
  async function createOne(topic: string, dispatch: Dispatch, intent: Intent | undefined): Promise<boolean> {
    const dispatchStrategy = dispatch === "reliable" ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable;
    try {
      await call(createTopic, { name: topic, ...(intent ? { intent } : { dispatchStrategy }) }, topic);
      return true;
    } catch (error) {
      if (says(error, /Topic '[^']*' already exists/)) {
        return false;
      }
      throw error;
    }
  }

  /**
   * Guesses whether the broker is standalone, based on the fact that topics on a standalone broker have no owner. New
   * topics in a cluster have no owner yet either, and a wrong guess would also delete the topic `other`. If `other` is
   * set, this function therefore waits for owners to be assigned and checks again.
   */
  async function isStandalone(all: readonly TopicSummary[], other: TopicSummary | undefined): Promise<boolean> {
    const hasNone = (topics: readonly TopicSummary[]) => topics.every(({ broker }) => broker === undefined);
    if (!other || !hasNone(all)) {
      return hasNone(all);
    }
    await sleep(newTopicMs);
    return hasNone(await topicsIn(calls, namespaceOf(other.topic)));
  }

  /** Deletes the partitions from a standalone broker. Returns `false` if the broker turns out to be in a cluster. */
  async function deleteFromStandalone(parts: readonly TopicSummary[]): Promise<boolean> {
    try {
      for (const { topic } of parts) {
        await call(deleteTopic, { name: topic }, topic);
      }
      return true;
    } catch (error) {
      if (says(error, /find topic|delete individual/i)) {
        return false;
      }
      throw error;
    }
  }

  return {
    ...createTopicReads(calls),

    async list(of) {
      checkOptions("the filter of list()", of, ["namespace", "broker"]);
      if ("broker" in of) {
        checkNonEmptyString("broker", of.broker);
        return servedBy(of.broker);
      }
      checkNonEmptyString("namespace", of.namespace);
      if (of.namespace.includes("/")) {
        throw optionError("namespace", `must be a name without slashes; received ${JSON.stringify(of.namespace)}`);
      }
      return topicsIn(calls, of.namespace);
    },

    async describe(topic) {
      checkName(topic);
      const partitions = partsOf(topic, await topicsIn(calls, namespaceOf(topic)));
      const [first] = partitions;
      if (!first) {
        throw topicNotFound(topic);
      }
      const { dispatch } = first;
      return { topic, dispatch, partitions, subscriptions: await subscriptionsOf(calls, partitions) };
    },

    async create(topic, options) {
      checkTopic(topic);
      checkOptions("the options of create()", options, ["dispatch", "intent", "partitions"]);
      const { intent, partitions } = options as IntentTopicOptions | (CreateTopicOptions & { intent?: undefined });
      const dispatch = intent === undefined ? options.dispatch : dispatchOfIntent(intent, options.dispatch);
      checkDispatch(dispatch);
      if (partitions !== undefined) {
        checkInteger("partitions", partitions, 1, maxPartitions);
      }
      if (intent) {
        await checkIntents(topic, dispatch);
      }
      const names = namesAtBrokers(topic, partitions);
      const { parts: present } = await look(topic, dispatch);
      if (present.some((one) => !names.includes(one.topic))) {
        const shape = present[0]?.topic === topic ? "without partitions" : `with ${present.length} partitions`;
        throw new DanubeError("TOPIC_CONFLICT", `topic ${topic} already exists ${shape}`);
      }
      if (present.some((one) => one.dispatch !== dispatch)) {
        throw new DanubeError("DISPATCH_MISMATCH", `topic ${topic} already exists and is not ${dispatch}`);
      }
      let created = false;
      for (const name of names) {
        created = (!present.some((one) => one.topic === name) && (await createOne(name, dispatch, intent))) || created;
      }
      return created;
    },

    async delete(topic) {
      checkName(topic);
      const all = await topicsIn(calls, namespaceOf(topic));
      const parts = deletedWith(topic, all);
      const [first] = parts;
      if (!first) {
        return false;
      }
      // A cluster cannot delete individual partitions. Deleting a topic deletes all partitions with that name prefix.
      const other = all.find((one) => isPartitionBeside(topic, one.topic));
      if ((await isStandalone(all, other)) && (await deleteFromStandalone(parts))) {
        return true;
      }
      if (other) {
        throw new DanubeError(
          "TOPIC_CONFLICT",
          `deleting ${topic} would also delete ${other.topic}; delete that topic first`,
        );
      }
      if (first.topic === topic) {
        await refuseMistaken(first, all);
      }
      await deleteFromCluster(calls, topic, parts);
      return true;
    },

    async unload(topic) {
      checkName(topic);
      const { all, parts } = await look(topic, "reliable");
      if (parts.length === 0) {
        throw topicNotFound(topic);
      }
      if (parts.some(({ dispatch }) => dispatch !== "reliable")) {
        const why = "the topic would be left without an owner, and its name could not be reused";
        throw new DanubeError(
          "UNSUPPORTED",
          `cannot move non-reliable topic ${topic}: ${why}; the topic is reassigned when its broker stops`,
        );
      }
      for (const part of parts) {
        await refuseMistaken(part, all);
      }
      for (const part of parts) {
        await call(unloadTopic, { name: part.topic }, part.topic);
      }
    },
  };
}

/** Whether `other` is a partition of a different topic whose name starts with `topic`. */
function isPartitionBeside(topic: string, other: string): boolean {
  return (
    other !== topic &&
    other.startsWith(topic) &&
    !/^-part-\d+(-dlq)?$/.test(other.slice(topic.length)) &&
    other.includes("-part-")
  );
}
