import { findLayout } from "../cluster/operations/find-layout.ts";
import { runWithTimeout } from "../cluster/operations/operation-timeout.ts";
import { brokerTopicNames, partitionCount } from "../cluster/topics/partition-layout.ts";
import { intentSourceOf, withIntentSuffix } from "../consumer/dead-letters/letter-topic.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import type { Danube } from "./danube.ts";
import { internalsOf } from "./internals.ts";

/** An existing dead-letter topic. `partitions` is 0 if it is not partitioned. */
export interface LetterTopic {
  readonly topic: string;
  readonly partitions: number;
}

/**
 * Finds the existing topics that the name `topic` covers: itself and, for `/default/jobs-dlq`, the dead-letter topics
 * that an intent gives the partitions of `/default/jobs`. The result is empty if that topic has had no dead letter yet.
 * Any other name that covers nothing may be misspelled, and rejects with `TOPIC_NOT_FOUND`.
 */
export function findLetterTopics(danube: Danube, topic: string, signal?: AbortSignal): Promise<LetterTopic[]> {
  const { currentScope, options } = internalsOf(danube);
  const { cluster, closing } = currentScope();
  const limits = { name: `look up ${topic}`, timeoutMs: options.createTimeoutMs, closing, signal };

  return runWithTimeout(cluster, limits, async (signal) => {
    async function find(topic: string): Promise<LetterTopic[]> {
      const layout = await findLayout(cluster, topic, signal);
      return layout.kind === "none" ? [] : [{ topic, partitions: partitionCount(layout) }];
    }

    /** Resolves with `undefined` if `topic` is not named after an existing topic. */
    async function findOfPartitions(): Promise<LetterTopic[] | undefined> {
      const name = intentSourceOf(topic);
      const [source] = name === undefined ? [] : await find(name);
      const names = source?.partitions ? brokerTopicNames(source.topic, source.partitions) : [];
      return source && (await Promise.all(names.map(withIntentSuffix).map(find))).flat();
    }

    // A token may cover only the name that holds the dead letters.
    let denial: DanubeError | undefined;
    const unlessDenied = (error: unknown): undefined => {
      if (!isDanubeError(error) || error.code !== "PERMISSION_DENIED") {
        throw error;
      }
      denial ??= error;
    };
    const own = await find(topic).catch(unlessDenied);
    const ofPartitions = await findOfPartitions().catch(unlessDenied);
    const found = [...(own ?? []), ...(ofPartitions ?? [])];
    if (found.length === 0 && (denial || !ofPartitions)) {
      const hint = "either the name is wrong, or no message has been dead-lettered to it yet";
      throw denial ?? new DanubeError("TOPIC_NOT_FOUND", `${topic} does not exist; ${hint}`);
    }
    return found;
  });
}

/** Like `findLetterTopics`, but returns the names that brokers use, which are those of the partitions. */
export async function findLetterLogs(danube: Danube, topic: string, signal?: AbortSignal): Promise<string[]> {
  const topics = await findLetterTopics(danube, topic, signal);
  return topics.flatMap(({ topic, partitions }) => brokerTopicNames(topic, partitions));
}
