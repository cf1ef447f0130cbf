import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode, ifDenied } from "./errors.ts";
import { isDeadLetterTopic, listTopics, namespaceOf, selectTopicsToDelete, waitUntilListed } from "./find-topics.ts";

/**
 * Deletes a topic, or its partitions and their dead-letter topics. Resolves with `false` if there are none.
 *
 * One call may not be enough. A cluster skips a partition that it fails to delete, and still reports success. It also
 * stops when the call's deadline expires.
 */
export async function deleteTopic(calls: AdminCalls, topic: string): Promise<boolean> {
  const list = async () =>
    selectTopicsToDelete(topic, await listTopics(calls, namespaceOf(topic))).map((summary) => summary.topic);
  let pending = await list().catch(ifDenied(undefined));
  if (!pending) {
    return deleteIfExists(calls, topic);
  }
  const exists = pending.length > 0;
  while (pending.length > 0) {
    // The base name stands for all partitions, but not for their dead-letter topics. Those go last, so that a partition
    // cannot create one again.
    const names = pending.every((name) => isDeadLetterTopic(topic, name)) ? pending : [topic];
    const timeout = await deleteEach(calls, names);
    let remaining: string[] = pending;
    await waitUntilListed(async () => {
      remaining = await list();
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
