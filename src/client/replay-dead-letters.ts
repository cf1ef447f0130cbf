import { parseTopic } from "../cluster/names/topic-name.ts";
import { deadLetterSubscription } from "../consumer/dead-letters/letter-topic.ts";
import type { Message } from "../consumer/message.ts";
import { DanubeError } from "../errors.ts";
import { onAbort } from "../lib/abort.ts";
import { checkArguments } from "../lib/arguments.ts";
import { checkBoolean, checkFunction, checkIfDefined, checkOptions, checkSignal } from "../lib/check.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";
import { hashModulo } from "../lib/hash.ts";
import { randomUuid } from "../lib/random-uuid.ts";
import { delay } from "../lib/timers.ts";
import { callDetached } from "../lib/user-callbacks.ts";
import {
  createRepublisher,
  noDeadLettersError,
  type OriginalMessage,
  type ReplayConnection,
} from "../replay/republisher.ts";
import { isBrokerDeadLetter } from "../wire/broker-copies.ts";
import { filterAttributesFor } from "../wire/control-attributes.ts";
import { recipientAttribute } from "../wire/replay-recipient.ts";
import { checkDeadLetterSubscription } from "./check-dead-letter-subscription.ts";
import type { Danube } from "./danube.ts";
import { createReplayConnection } from "./replay-connection.ts";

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

/** The replay ends when it has found nothing to replay for this long. */
const idleMs = 5_000;
/** Ends a replay even if new dead letters keep coming, because brokers redeliver a waiting one every 30 s, six times. */
const timeLimitMs = 60_000;
/** Lists the latest runs that have sent a message, so that overlapping runs do not keep replaying each other's failures. */
const runsAttribute = "replay-run";
const maxRuns = 10;

/**
 * Republishes the messages in the `dead-letters` subscription of a dead-letter topic, with their original payload, key,
 * attributes, schema and `id`. Only the subscription that failed handles a message again, although other client
 * libraries receive it too. A dead letter is removed only after it has been republished, so a crash loses none.
 *
 * It also replays the dead letters that brokers write under a failure policy. Those keep their key only if the client
 * has `ManageTopic` and `ReadPayload` on the original topic.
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

  const connection = createReplayConnection(danube);
  const republish = createRepublisher(connection, { allSubscriptions, consumersRunning, keepIds: true });
  const run = randomUuid();
  const fingerprints = new Set<string>();
  const keptIds = new Set<string>();
  /** The refusals that need `consumersRunning`, one for each subscription. */
  const nonReliable = new Map<string, DanubeError>();
  const finishedPartitions = new Set<number | undefined>();
  let hasFailedAgain = false;
  let hasRemoved = false;
  const report: NonNullable<typeof onLetter> = (...args) => callDetached(() => onLetter?.(...args), "onLetter failed");

  async function replay(letter: Message, original: OriginalMessage, runs: readonly string[]): Promise<void> {
    const fingerprint = fingerprintOf(letter, original, allSubscriptions);
    if (fingerprints.has(fingerprint)) {
      return;
    }
    const attributes = { ...original.attributes, [runsAttribute]: [...runs, run].slice(-maxRuns).join(" ") };
    const refusal = await republish({ ...original, attributes });
    if (!refusal) {
      fingerprints.add(fingerprint);
      return report(letter, "replayed");
    }
    keptIds.add(await requeue(connection, letter, attributes));
    if (refusal.code === "DISPATCH_MISMATCH") {
      nonReliable.set(`${original.topic} ${original.subscription}`, refusal);
    }
    report(letter, "kept", refusal);
  }

  if (!skipTopicCheck) {
    await checkDeadLetterSubscription(danube, topic, signal);
  }
  // Brokers write their dead letters without creating the subscription.
  const letters = await danube.subscribe({ topic, subscription: deadLetterSubscription, from: "beginning", signal });
  const stop = new AbortController();
  const stopListening = onAbort(signal, () => stop.abort());
  const waitForIdle = () => delay(() => stop.abort(), idleMs);
  let cancelIdle = waitForIdle();
  try {
    for await (const letter of letters.messages({ signal: stop.signal, forMs: timeLimitMs })) {
      const { id, partition, key, bytes, deadLetter } = letter;
      const runs = deadLetter?.attributes[runsAttribute]?.split(" ") ?? [];
      if (runs.includes(run) || finishedPartitions.has(partition)) {
        // A dead letter that has come back stays for the next run. So do newer ones, whose acknowledgement would wait.
        hasFailedAgain ||= runs.includes(run) && !keptIds.has(id);
        finishedPartitions.add(partition);
        letter.nack({ delayMs: timeLimitMs });
      } else if (deadLetter) {
        cancelIdle();
        await replay(
          letter,
          { ...deadLetter, key, bytes, isBrokerWritten: isBrokerDeadLetter(letter.attributes) },
          runs,
        );
        cancelIdle = waitForIdle();
      } else {
        hasRemoved = true;
        report(letter, "removed");
      }
    }
    const isFinished = stop.signal.aborted && !signal?.aborted;
    const result = { replayed: fingerprints.size, kept: keptIds.size, hasFailedAgain, isFinished };
    if (nonReliable.size > 0) {
      throw combineRefusals([...nonReliable.values()], result);
    }
    if (hasRemoved && result.replayed + result.kept === 0 && !signal?.aborted) {
      throw noDeadLettersError(topic);
    }
    return result;
  } finally {
    cancelIdle();
    stopListening?.();
    await Promise.all([letters.close(), connection.close()]);
  }
}

/**
 * Appends a copy of a dead letter to its own topic, and resolves with the copy's ID. One that stayed in place would
 * block those behind it, and after six replays its subscription.
 */
async function requeue(connection: ReplayConnection, letter: Message, added: Record<string, string>): Promise<string> {
  const { topic, partition, key, bytes, deadLetter } = letter;
  const id = randomUuid();
  const attributes = {
    ...filterAttributesFor("deadLetter", letter.attributes),
    ...added,
    // Subscriptions that log the dead letters have already seen this one.
    ...recipientAttribute(topic, id, deadLetterSubscription),
  };
  await connection.send({ topic, partition, id, key, bytes, attributes, schema: deadLetter?.schema });
  return id;
}

/** Lists every subscription, because `consumersRunning` vouches for them all. */
function combineRefusals(refusals: DanubeError[], { replayed, kept }: ReplayDeadLettersResult): Error {
  const progress = `replayed ${replayed} and kept ${kept} dead letters`;
  const message = [...refusals.map((refusal) => refusal.message), progress].join("; ");
  return withDetails(new DanubeError("DISPATCH_MISMATCH", message), detailsOf(refusals[0]));
}

/** Equal for dead letters whose replays would be identical. An ID is not enough, because a correction can reuse it. */
function fingerprintOf(letter: Message, original: OriginalMessage, allSubscriptions: boolean): string {
  const { topic, partition, offset, subscription, key, bytes, schema, attributes } = original;
  const id = original.id ?? (original.isBrokerWritten ? [partition, offset] : letter.id);
  const recipient = allSubscriptions ? undefined : subscription;
  // The hash only has to tell apart payloads that agree in everything else.
  const payload = hashModulo(bytes, Number.MAX_SAFE_INTEGER);
  return JSON.stringify([topic, recipient, id, schema, key, Object.entries(attributes).sort(), payload]);
}
