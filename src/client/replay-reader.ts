import { deadLetterSubscription } from "../consumer/dead-letters/letter-topic.ts";
import type { Message } from "../consumer/message.ts";
import { onAbort } from "../lib/abort.ts";
import { delay } from "../lib/timers.ts";
import type { Danube } from "./danube.ts";
import type { LetterStep } from "./replay-run.ts";

/** Reading ends when there has been nothing to take for this long. */
const idleMs = 5_000;
/** A dead letter that stays is offered again after this long, and then stays again. */
const stayMs = 60_000;

export interface LetterReading {
  readonly topic: string;
  readonly partitions?: readonly number[] | undefined;
  /** Ends the reading after the current dead letter. */
  readonly signal: AbortSignal | undefined;
  readonly forMs?: number;
  /** Whether the message remains unacknowledged. */
  stays(letter: Message): boolean;
  readonly take: LetterStep;
  /** Ends the reading without the wait for further messages. */
  isComplete?(): boolean;
}

/**
 * Passes the messages of a topic's `dead-letters` subscription to `take`, and acknowledges each one afterwards. Resolves
 * with `false` if `forMs` or `signal` has ended the reading.
 */
export async function readLetters(
  danube: Danube,
  { topic, partitions, signal, forMs, stays, take, isComplete }: LetterReading,
): Promise<boolean> {
  // Brokers write their dead letters without creating the subscription.
  const options = { topic, partitions, subscription: deadLetterSubscription, from: "beginning", signal } as const;
  const letters = await danube.subscribe(options);
  const stop = new AbortController();
  const stopListening = onAbort(signal, () => stop.abort());
  const waitForIdle = () => delay(() => stop.abort(), idleMs);
  let cancelIdle = waitForIdle();
  try {
    for await (const letter of letters.messages({ signal: stop.signal, forMs })) {
      if (stays(letter)) {
        letter.nack({ delayMs: stayMs });
        continue;
      }
      cancelIdle();
      await take(letter);
      cancelIdle = waitForIdle();
      if (isComplete?.()) {
        stop.abort();
      }
    }
    return stop.signal.aborted && !signal?.aborted;
  } finally {
    cancelIdle();
    stopListening?.();
    await letters.close();
  }
}
