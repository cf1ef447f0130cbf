import { parseTopic } from "../cluster/names/topic-name.ts";
import type { Message } from "../consumer/message.ts";
import type { DanubeError } from "../errors.ts";
import { checkArguments } from "../lib/arguments.ts";
import { checkBoolean, checkFunction, checkIfDefined, checkOptions, checkSignal } from "../lib/check.ts";
import { noDeadLettersError } from "../replay/republisher.ts";
import { checkDeadLetterSubscription } from "./check-dead-letter-subscription.ts";
import type { Danube } from "./danube.ts";
import { readLetters } from "./replay-reader.ts";
import { createReplayRun } from "./replay-run.ts";
import { findLetterTopics } from "./replay-topics.ts";

/** Options for {@link replayDeadLetters}. */
export interface ReplayDeadLettersOptions {
  /**
   * Whether every subscription of the original topic handles the message again, instead of only the one that failed.
   * A message is then replayed once, even if several subscriptions have dead-lettered it. Default: `false`.
   */
  allSubscriptions?: boolean | undefined;
  /**
   * Confirms that the consumers are connected, which a replay to a non-reliable topic requires. Such a topic drops the
   * messages otherwise, and brokers do not report whether it has a consumer. Default: `false`.
   */
  consumersRunning?: boolean | undefined;
  /**
   * Replays even if the topic's `dead-letters` subscription is not found, and creates it at the first stored message if it is missing. After the
   * topic has moved, it is found only with `ManageTopic`. Default: `false`.
   */
  skipTopicCheck?: boolean | undefined;
  /**
   * Called when a dead letter has been `"replayed"`, or `"kept"` for the given reason, and when a message has been
   * `"removed"` because it is not a dead letter.
   */
  onLetter?: ((letter: Message, outcome: "replayed" | "kept" | "removed", reason?: DanubeError) => void) | undefined;
  /** Ends the replay after the current dead letter. */
  signal?: AbortSignal | undefined;
}

/** The result of {@link replayDeadLetters}. */
export interface ReplayDeadLettersResult {
  /** Number of messages republished. */
  replayed: number;
  /** Number of dead letters that stay for the next replay, because their subscription was not found. */
  kept: number;
  /** Whether a replayed message was dead-lettered again. That dead letter and newer ones stay for the next replay. */
  hasFailedAgain: boolean;
  /** Whether the replay ran out of dead letters. If `false`, the time limit or `signal` has ended it. */
  isFinished: boolean;
}

/** Ends a replay even if new dead letters keep coming, because brokers redeliver a waiting one every 30 s, six times. */
const timeLimitMs = 60_000;

/**
 * Republishes the messages in the `dead-letters` subscription of a dead-letter topic, with their original payload, key,
 * attributes, schema and `id`. Only the subscription that failed handles a message again, although other client
 * libraries receive it too. A dead letter is removed only after it has been republished, so a crash loses none.
 *
 * It also replays the dead letters that brokers write under a failure policy. Those keep their key only if the client
 * has `ManageTopic` and `ReadPayload` on the original topic.
 *
 * For a partitioned topic with an intent, a name such as `/default/jobs-dlq` covers every `/default/jobs-part-N-dlq`.
 *
 * Resolves when there has been nothing to replay for 5 s, or after one minute. Requires `Lookup`, `Produce` and
 * `Consume` on the dead-letter topic and the original topics.
 *
 * Rejects with a `TypeError` if an argument is invalid, and with:
 *
 * - `DISPATCH_MISMATCH` if an original topic is not known to be reliable, unless `consumersRunning` is set. Its dead
 *   letters stay, and those of other topics are replayed first.
 * - `TOPIC_CONFLICT` if `topic` has no `dead-letters` subscription and is not a broker's dead-letter topic, or if none of its messages is a dead letter.
 * - `TOPIC_NOT_FOUND` if a topic is missing, or `SCHEMA_NOT_FOUND` if a dead letter's Avro schema version has been
 *   deleted. That dead letter and newer ones stay.
 *
 * @example
 * ```ts
 * const { replayed } = await replayDeadLetters(danube, "/default/dead-orders");
 * ```
 */
export async function replayDeadLetters(
  danube: Danube,
  topic: string,
  options: ReplayDeadLettersOptions = {},
): Promise<ReplayDeadLettersResult> {
  checkArguments("replayDeadLetters(danube, topic, options)", 3, arguments);
  topic = parseTopic(topic);
  checkOptions("the options of replayDeadLetters()", options, [
    "allSubscriptions",
    "consumersRunning",
    "skipTopicCheck",
    "onLetter",
    "signal",
  ]);
  const { allSubscriptions = false, consumersRunning = false, skipTopicCheck = false, onLetter, signal } = options;
  checkIfDefined(checkBoolean, { allSubscriptions, consumersRunning, skipTopicCheck });
  checkIfDefined(checkFunction, { onLetter });
  checkIfDefined(checkSignal, { signal });

  const run = createReplayRun(danube, { allSubscriptions, consumersRunning, onLetter });
  let hasFailedAgain = false;

  /** Resolves with whether the topic has run out of dead letters. */
  async function replayTopic(topic: string): Promise<boolean> {
    if (!skipTopicCheck) {
      await checkDeadLetterSubscription(danube, topic, signal);
    }
    const finishedPartitions = new Set<number | undefined>();
    // A dead letter that has come back stays for the next run. So do newer ones, whose acknowledgement would wait.
    function stays(letter: Message): boolean {
      if (run.hasSent(letter)) {
        hasFailedAgain ||= !run.hasKept(letter);
        finishedPartitions.add(letter.partition);
      }
      return finishedPartitions.has(letter.partition);
    }
    return readLetters(danube, { topic, signal, forMs: timeLimitMs, stays, take: run.replay });
  }

  const topics = await findLetterTopics(danube, topic, signal);
  // Every topic must have ended before the producers close.
  const outcomes = await Promise.allSettled(topics.map(({ topic }) => replayTopic(topic)));
  await run.close();
  const failure = outcomes.find((outcome) => outcome.status === "rejected");
  if (failure) {
    throw failure.reason;
  }
  const { replayed, kept, removed } = run.finish();
  if (removed > 0 && replayed + kept === 0 && !signal?.aborted) {
    throw noDeadLettersError(topic);
  }
  const isFinished = outcomes.every((outcome) => outcome.status === "fulfilled" && outcome.value);
  return { replayed, kept, hasFailedAgain, isFinished };
}
