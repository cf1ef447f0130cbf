import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { namespaceOf, withoutPartition } from "../cluster/names/topic-name.ts";
import { DanubeError } from "../errors.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode, ifDenied } from "./errors.ts";
import { isDeadLetterTopic, listTopics, selectTopicsToDelete, waitUntilListed } from "./find-topics.ts";

/**
 * Deletes a topic, or its partitions and their dead-letter topics. Resolves with `false` if there are none.
 *
 * One call may not be enough. A cluster skips a partition that it fails to delete, and still reports success. It also
 * stops when the call's deadline expires.
 */
export async function deleteTopic(calls: AdminCalls, topic: string): Promise<boolean> {
  const listAll = () => listTopics(calls, namespaceOf(topic));
  const select = (topics: TopicSummary[]) => selectTopicsToDelete(topic, topics).map((summary) => summary.topic);
  const topics = await listAll().catch(ifDenied(undefined));
  if (!topics) {
    return deleteIfExists(calls, topic);
  }
  let pending = select(topics);
  checkNoneNested(topic, pending, topics);
  const exists = pending.length > 0;
  while (pending.length > 0) {
    // The base name stands for all partitions, but not for their dead-letter topics. Those go last, so that a partition
    // cannot create one again.
    const names = pending.every((name) => isDeadLetterTopic(topic, name)) ? pending : [topic];
    const timeout = await deleteEach(calls, names);
    let remaining: string[] = pending;
    await waitUntilListed(async () => {
      remaining = select(await listAll());
      return remaining.every((name) => isDeadLetterTopic(topic, name) && !names.includes(name));
    });
    // The deletion of a single topic is reported truthfully. If it is listed again, a producer has recreated it.
    if (pending[0] === topic && !timeout) {
      break;
    }
    if (pending.every((name) => remaining.includes(name))) {
      const message = `could not confirm the deletion of ${remaining.join(", ")}; stop the producers, and delete ${topic} again`;
      throw timeout ?? new DanubeError("UNAVAILABLE", message);
    }
    pending = remaining;
  }
  return exists;
}

/** Brokers delete the storage metadata of `/ns/a` by the prefix `/ns/a/`, which includes that of the topic `/ns/a/b`. */
function checkNoneNested(topic: string, names: readonly string[], topics: readonly TopicSummary[]): void {
  const stored = topics.filter(({ dispatch }) => dispatch === "reliable");
  const nested = stored.find((other) => names.some((name) => other.topic.startsWith(`${name}/`)));
  if (nested) {
    const problem = `deleting ${topic} would destroy the stored messages of ${withoutPartition(nested.topic)}`;
    throw new DanubeError("TOPIC_CONFLICT", `${problem}; delete that topic first, or keep both`);
  }
}

/** Returns the error of a call that has timed out, because the broker may have made progress. */
async function deleteEach(calls: AdminCalls, names: readonly string[]): Promise<DanubeError | undefined> {
  try {
    for (const name of names) {
      await deleteIfExists(calls, name);
    }
    return undefined;
  } catch (error) {
    if (hasErrorCode(error, "TIMEOUT")) {
      return error;
    }
    throw error;
  }
}

async function deleteIfExists({ call }: AdminCalls, name: string): Promise<boolean> {
  try {
    await call(TopicAdmin.method.deleteTopic, { name }, name);
    return true;
  } catch (error) {
    if (hasErrorCode(error, "TOPIC_NOT_FOUND")) {
      return false;
    }
    throw error;
  }
}
