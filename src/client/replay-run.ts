import { brokerTopicName } from "../cluster/topics/partition-layout.ts";
import { deadLetterSubscription } from "../consumer/dead-letters/letter-topic.ts";
import type { Message } from "../consumer/message.ts";
import { DanubeError } from "../errors.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";
import { hashModulo } from "../lib/hash.ts";
import { randomUuid } from "../lib/random-uuid.ts";
import { callDetached } from "../lib/user-callbacks.ts";
import { createRepublisher, type OriginalMessage } from "../replay/republisher.ts";
import { isBrokerDeadLetter } from "../wire/broker-copies.ts";
import { filterAttributesFor } from "../wire/control-attributes.ts";
import { copyOfAttribute, firstPositionOf } from "../wire/replay-copy.ts";
import { recipientAttribute } from "../wire/replay-recipient.ts";
import type { Danube } from "./danube.ts";
import { createReplayConnection } from "./replay-connection.ts";

/** Lists the latest runs that have sent a message, so that overlapping runs do not keep replaying each other's failures. */
const runsAttribute = "replay-run";
const maxRuns = 10;

/** See `ReplayDeadLettersOptions`. */
export interface ReplayRunOptions {
  readonly allSubscriptions?: boolean | undefined;
  readonly consumersRunning?: boolean | undefined;
  readonly onLetter?:
    | ((letter: Message, outcome: "replayed" | "kept" | "removed", reason?: DanubeError) => void)
    | undefined;
}

/** After such a step has resolved, its message may be acknowledged. */
export type LetterStep = (letter: Message) => Promise<void>;

/**
 * The steps of one pass over dead letters. Each skips a dead letter if the run has already taken a copy of it, which an
 * interrupted run leaves behind, and reports a message that is not a dead letter as removed.
 */
export interface ReplayRun {
  /** Republishes a dead letter, or keeps it if its subscription might not receive it. */
  readonly replay: LetterStep;
  /** Moves a dead letter to the end of its topic. */
  readonly keep: LetterStep;
  /** Only records that the dead letter has been taken, and calls `onDiscarded`. */
  discard(letter: Message, onDiscarded: () => void): Promise<void>;
  /** Whether this run has replayed the dead letter's message, or has tried to. */
  hasSent(letter: Message): boolean;
  /** Whether this is the copy of a dead letter that `replay` has kept. */
  hasKept(letter: Message): boolean;
  /** Returns the counts. Throws if dead letters were kept for lack of `consumersRunning`. */
  finish(): { readonly replayed: number; readonly kept: number; readonly removed: number };
  close(): Promise<unknown>;
}

export function createReplayRun(
  danube: Danube,
  { allSubscriptions = false, consumersRunning = false, onLetter }: ReplayRunOptions,
): ReplayRun {
  const connection = createReplayConnection(danube);
  const republish = createRepublisher(connection, { allSubscriptions, consumersRunning, keepIds: true });
  const run = randomUuid();
  const taken = new Set<string>();
  const fingerprints = new Set<string>();
  const keptIds = new Set<string>();
  /** The refusals that need `consumersRunning`, one for each subscription. */
  const nonReliable = new Map<string, DanubeError>();
  let removed = 0;
  const report: NonNullable<typeof onLetter> = (...args) => callDetached(() => onLetter?.(...args), "onLetter failed");

  async function takeOnce(letter: Message, step: (original: OriginalMessage) => unknown): Promise<void> {
    const { topic, partition, key, bytes, attributes, deadLetter } = letter;
    if (!deadLetter) {
      removed++;
      return report(letter, "removed");
    }
    const { offset, time } = firstPositionOf(letter);
    const position = `${brokerTopicName(topic, partition)} ${offset} ${time}`;
    if (!taken.has(position)) {
      await step({ ...deadLetter, key, bytes, isBrokerWritten: isBrokerDeadLetter(attributes) });
      taken.add(position);
    }
  }

  async function replay(letter: Message, original: OriginalMessage): Promise<void> {
    const fingerprint = fingerprintOf(letter, original, allSubscriptions);
    if (fingerprints.has(fingerprint)) {
      return;
    }
    const attributes = { ...original.attributes, [runsAttribute]: [...runsOf(letter), run].slice(-maxRuns).join(" ") };
    const refusal = await republish({ ...original, attributes });
    if (!refusal) {
      fingerprints.add(fingerprint);
      return report(letter, "replayed");
    }
    keptIds.add(await requeue(letter, attributes));
    if (refusal.code === "DISPATCH_MISMATCH") {
      nonReliable.set(`${original.topic} ${original.subscription}`, refusal);
    }
    report(letter, "kept", refusal);
  }

  /**
   * Appends a copy of a dead letter to its own topic, and resolves with the copy's ID. One that stayed in place would
   * block those behind it, and after six replays its subscription.
   *
   * @param original The attributes of the original message. Unlike `letter.attributes`, they include its checkpoint.
   */
  async function requeue(letter: Message, original: OriginalMessage["attributes"]): Promise<string> {
    const { topic, partition, key, bytes, deadLetter } = letter;
    const id = randomUuid();
    const attributes = {
      ...filterAttributesFor("deadLetter", letter.attributes),
      ...original,
      ...copyOfAttribute(id, firstPositionOf(letter)),
      // Subscriptions that log the dead letters have already seen this one.
      ...recipientAttribute(topic, id, deadLetterSubscription),
    };
    await connection.send({ topic, partition, id, key, bytes, attributes, schema: deadLetter?.schema });
    return id;
  }

  return {
    replay: (letter) => takeOnce(letter, (original) => replay(letter, original)),
    keep: (letter) => takeOnce(letter, ({ attributes }) => requeue(letter, attributes)),
    discard: takeOnce,
    hasSent: (letter) => runsOf(letter).includes(run),
    hasKept: ({ id }) => keptIds.has(id),
    finish() {
      const counts = { replayed: fingerprints.size, kept: keptIds.size, removed };
      if (nonReliable.size > 0) {
        throw combineRefusals([...nonReliable.values()], counts.replayed, counts.kept);
      }
      return counts;
    },
    close: connection.close,
  };
}

function runsOf({ deadLetter }: Message): string[] {
  return deadLetter?.attributes[runsAttribute]?.split(" ") ?? [];
}

/** Lists every subscription, because `consumersRunning` vouches for them all. */
function combineRefusals(refusals: DanubeError[], replayed: number, kept: number): Error {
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
