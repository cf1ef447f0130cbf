import { checkTopic } from "../cluster/names/topic-name.ts";
import type { DeadLetter } from "../consumer/dead-letters/attributes.ts";
import { deadLetterSubscription } from "../consumer/dead-letters/letter-topic.ts";
import type { Message } from "../consumer/message.ts";
import { onAbort } from "../lib/abort.ts";
import { checkBoolean, checkFunction, checkIfDefined, checkOptions, checkSignal } from "../lib/check.ts";
import { randomUuid } from "../lib/random-uuid.ts";
import { delay } from "../lib/timers.ts";
import { callDetached } from "../lib/user-callbacks.ts";
import { hashModulo } from "../producer/routing.ts";
import type { Danube } from "./danube.ts";
import { LetterSender } from "./letter-sender.ts";

/** Options for {@link replayDeadLetters}. */
export interface ReplayDeadLettersOptions {
  /**
   * Whether every subscription of the original topic handles the message again, instead of only the one that failed.
   * A message is then replayed once, even if several subscriptions have dead-lettered it. Default: `false`.
   */
  allSubscriptions?: boolean | undefined;
  /**
   * Called when a letter has been `"replayed"`, `"kept"` because its subscription was not found, or `"removed"` because
   * the message is not a dead letter.
   */
  onLetter?: ((letter: Message, outcome: "replayed" | "kept" | "removed") => void) | undefined;
  /** Ends the replay after the current letter. */
  signal?: AbortSignal | undefined;
}

/** The result of {@link replayDeadLetters}. */
export interface ReplayDeadLettersResult {
  /** Number of messages republished. */
  replayed: number;
  /** Number of letters that stay for the next replay, because their subscription was not found. */
  kept: number;
  /** Whether a replayed message was dead-lettered again. Its letter and newer ones stay for the next replay. */
  hasFailedAgain: boolean;
  /** Whether the replay ran out of letters. If `false`, the time limit or `signal` has ended it. */
  isFinished: boolean;
}

/** The replay ends when it has found nothing to replay for this long. */
const idleMs = 5_000;
/** Ends a replay even if new letters keep coming, because brokers redeliver a waiting letter every 30 s, six times. */
const timeLimitMs = 60_000;
/** Lists the latest runs that have sent a message, so that overlapping runs do not keep replaying each other's failures. */
const runsAttribute = "replay-run";
const maxRuns = 10;

/**
 * Republishes the letters in the `dead-letters` subscription of a dead-letter topic, with their original payload, key,
 * attributes, schema and `id`. Only the subscription that failed handles a message again, although other client
 * libraries receive it too. A letter is removed only after it has been republished, so a crash loses none.
 *
 * Resolves when there has been nothing to replay for 5 s, or after one minute. Requires `Consume` on the dead-letter
 * topic, and `Produce` and `Consume` on the original topics. Keeping a letter requires `Produce` on the dead-letter topic.
 *
 * Rejects with `TOPIC_NOT_FOUND` if a topic is missing, and with `SCHEMA_NOT_FOUND` if a letter's Avro schema version has
 * been deleted. That letter and newer ones stay. Rejects with a `TypeError` if an argument is invalid.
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
  checkTopic(topic);
  checkOptions("the options of replayDeadLetters()", options, ["allSubscriptions", "onLetter", "signal"]);
  const { allSubscriptions = false, onLetter, signal } = options;
  checkBoolean("allSubscriptions", allSubscriptions);
  checkIfDefined(checkFunction, { onLetter });
  checkIfDefined(checkSignal, { signal });

  const sender = new LetterSender(danube, allSubscriptions);
  const run = randomUuid();
  const fingerprints = new Set<string>();
  const keptIds = new Set<string>();
  const finishedPartitions = new Set<number | undefined>();
  let hasFailedAgain = false;
  const report: NonNullable<typeof onLetter> = (...args) => callDetached(() => onLetter?.(...args), "onLetter failed");

  async function replay(letter: Message, origin: DeadLetter, runs: readonly string[]): Promise<void> {
    const fingerprint = fingerprintOf(letter, origin, allSubscriptions);
    if (fingerprints.has(fingerprint)) {
      return;
    }
    const attributes = { ...origin.attributes, [runsAttribute]: [...runs, run].slice(-maxRuns).join(" ") };
    if (await sender.replay(letter, { ...origin, attributes })) {
      fingerprints.add(fingerprint);
      report(letter, "replayed");
    } else {
      keptIds.add(await sender.requeue(letter, { ...origin, attributes }));
      report(letter, "kept");
    }
  }

  const letters = await danube.subscribe({ topic, subscription: deadLetterSubscription, signal });
  const stop = new AbortController();
  const stopListening = onAbort(signal, () => stop.abort());
  const waitForIdle = () => delay(() => stop.abort(), idleMs);
  let cancelIdle = waitForIdle();
  try {
    for await (const letter of letters.messages({ signal: stop.signal, forMs: timeLimitMs })) {
      const { id, partition, deadLetter } = letter;
      const runs = deadLetter?.attributes[runsAttribute]?.split(" ") ?? [];
      if (runs.includes(run) || finishedPartitions.has(partition)) {
        // A letter that has come back stays for the next run. So do newer ones, whose acknowledgement would wait for it.
        hasFailedAgain ||= runs.includes(run) && !keptIds.has(id);
        finishedPartitions.add(partition);
        letter.nack({ delayMs: timeLimitMs });
      } else if (deadLetter) {
        cancelIdle();
        await replay(letter, deadLetter, runs);
        cancelIdle = waitForIdle();
      } else {
        report(letter, "removed");
      }
    }
    const isFinished = stop.signal.aborted && !signal?.aborted;
    return { replayed: fingerprints.size, kept: keptIds.size, hasFailedAgain, isFinished };
  } finally {
    cancelIdle();
    stopListening?.();
    await Promise.all([letters.close(), sender.close()]);
  }
}

/** Equal for letters whose replays would be identical. An ID alone is not enough, because a correction can reuse it. */
function fingerprintOf(letter: Message, origin: DeadLetter, allSubscriptions: boolean): string {
  const { topic, subscription, id = letter.id, schema, attributes } = origin;
  const recipient = allSubscriptions ? undefined : subscription;
  // The hash only has to tell apart payloads that agree in everything else.
  const payload = hashModulo(letter.bytes, Number.MAX_SAFE_INTEGER);
  return JSON.stringify([topic, recipient, id, schema, letter.key, Object.entries(attributes).sort(), payload]);
}
