import { explainConsumerStall } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Danube } from "../../client/danube.ts";
import { internalsOf } from "../../client/internals.ts";
import { findLetterLogs } from "../../client/replay-topics.ts";
import { queryOwner } from "../../cluster/operations/admin-query.ts";
import { optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import { deadLetterSubscription as subscription } from "../../consumer/dead-letters/letter-topic.ts";
import { timeLimit } from "../../lib/timeout.ts";

const feature = { name: "reading a backlog", alternative: "the replay waits for dead letters instead" };

/**
 * Whether the brokers confirm that no dead letter is waiting. That needs `ManageTopic`, which a replay does not require,
 * so any failure to ask them counts as `false`.
 */
export async function isKnownEmpty(danube: Danube, topic: string, signal: AbortSignal): Promise<boolean> {
  const names = await findLetterLogs(danube, topic, signal);
  const { cluster } = internalsOf(danube).currentScope();
  const limit = timeLimit(optionalTimeoutMs(), signal);
  const isCaughtUp = (name: string): Promise<boolean> =>
    queryOwner(cluster, feature, name, limit.signal, (query) =>
      query(explainConsumerStall, { topic: name, subscription }),
    ).then(
      ({ status }) => status === "caught_up",
      () => false,
    );
  return (await Promise.all(names.map(isCaughtUp)).finally(limit.end)).every(Boolean);
}
