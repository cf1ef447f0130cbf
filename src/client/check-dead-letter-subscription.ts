import { queryOwner } from "../cluster/operations/admin-query.ts";
import { findLayout } from "../cluster/operations/find-layout.ts";
import { runWithTimeout } from "../cluster/operations/operation-timeout.ts";
import { optionalTimeoutMs } from "../cluster/operations/optional-query.ts";
import { readStoredMessages } from "../cluster/operations/stored-log.ts";
import { fetchSubscriptions } from "../cluster/operations/subscription-queries.ts";
import { brokerTopicNames, partitionCount } from "../cluster/topics/partition-layout.ts";
import { deadLetterSubscription, hasIntentSuffix } from "../consumer/dead-letters/letter-topic.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { timeLimit } from "../lib/timeout.ts";
import { hasSubscription } from "../provisioning/has-subscription.ts";
import { isBrokerDeadLetter } from "../wire/broker-copies.ts";
import type { Danube } from "./danube.ts";
import { internalsOf } from "./internals.ts";

const feature = { name: "reading a stored message", alternative: 'pass "skipTopicCheck"' };

/**
 * Rejects if `topic` exists, but lacks the subscription that retains dead letters. Subscribing would create it, which is
 * right only for the dead-letter topic of a failure policy.
 */
export async function checkDeadLetterSubscription(danube: Danube, topic: string, signal?: AbortSignal): Promise<void> {
  if (hasIntentSuffix(topic)) {
    return;
  }
  const { currentScope, options } = internalsOf(danube);
  const { cluster, closing } = currentScope();
  const { brokers, ownership, attemptTimeoutMs: timeoutMs } = cluster;

  async function isFound(name: string, signal: AbortSignal): Promise<boolean> {
    if (await hasSubscription(cluster, name, deadLetterSubscription, signal)) {
      return true;
    }
    // After a move, only the list shows a subscription that has never acknowledged a message.
    const listed = await ownership
      .owner(name, signal)
      .then(({ target }) => fetchSubscriptions(brokers, target, name, { timeoutMs, signal }))
      .catch(() => signal.throwIfAborted());
    return listed?.includes(deadLetterSubscription) || startsWithBrokerDeadLetter(name, signal);
  }

  async function startsWithBrokerDeadLetter(name: string, signal: AbortSignal): Promise<boolean> {
    const limit = timeLimit(optionalTimeoutMs(options.createTimeoutMs), signal);
    const messages = await queryOwner(cluster, feature, name, limit.signal, (query) =>
      readStoredMessages(query, name, 0, 1),
    )
      .catch(() => void signal.throwIfAborted())
      .finally(limit.end);
    return messages !== undefined && isBrokerDeadLetter(messages[0].attributes);
  }

  const limits = { name: `look up ${topic}`, timeoutMs: options.createTimeoutMs, closing, signal };
  const found = await runWithTimeout(cluster, limits, async (signal) => {
    const layout = await findLayout(cluster, topic, signal);
    const names = layout.kind === "none" ? [] : brokerTopicNames(topic, partitionCount(layout));
    return Promise.all(names.map((name) => isFound(name, signal)));
  });
  if (found.length > 0 && !found.includes(true)) {
    const problem = `${topic} does not seem to be a dead-letter topic: subscription ${deadLetterSubscription} not found`;
    const fix = `specify the topic in your consumers' "deadLetter" option`;
    // Without the admin API, brokers report only the subscriptions that have had a consumer since the topic was loaded.
    const exception = 'if this is that topic, it has moved or its broker has restarted, so pass "skipTopicCheck"';
    const error = new DanubeError("TOPIC_CONFLICT", `${problem}; ${fix}; ${exception}`);
    throw withDetails(error, { options: ["skipTopicCheck"], isTopicUnconfirmed: true });
  }
}
