import type { Message, Subscription } from "@danube-messaging/client";

/** Collects messages from several consumers concurrently, and acknowledges each on arrival. */
export interface Collector {
  /** Starts consuming from another subscription. */
  add(subscription: Subscription): void;
  /** Waits until the consumers have received `count` messages in total. */
  until(count: number): Promise<void>;
  /** The texts that each consumer has received, in order. */
  texts(): string[][];
}

/**
 * Timeout per message. An overall timeout would expire on a busy machine, where messages arrive slowly but steadily.
 */
const timeoutMs = 20_000;

export function collect(subscriptions: readonly Subscription[]): Collector {
  const texts: string[][] = [];
  let failure: unknown;
  let changed = () => {};

  function add(subscription: Subscription): void {
    const consumerTexts: string[] = [];
    texts.push(consumerTexts);
    const handler = (message: Message) => {
      consumerTexts.push(message.text());
      changed();
    };
    subscription.run(handler).catch((reason) => {
      failure = reason;
      changed();
    });
  }

  subscriptions.forEach(add);
  return {
    add,
    async until(count) {
      while (texts.flat().length < count) {
        if (failure) {
          throw failure;
        }
        const hasChanged = await new Promise<boolean>((resolve) => {
          const timer = setTimeout(() => resolve(false), timeoutMs);
          changed = () => {
            clearTimeout(timer);
            resolve(true);
          };
        });
        if (!hasChanged) {
          throw new Error(`timed out after ${texts.flat().length} of ${count} messages: ${JSON.stringify(texts)}`);
        }
      }
    },
    texts: () => texts,
  };
}

/** Receives and acknowledges the next `count` messages. */
export async function take<T>(subscription: Subscription<T>, count: number): Promise<Message<T>[]> {
  const messages: Message<T>[] = [];
  const late = new AbortController();
  let timer = setTimeout(() => late.abort(), timeoutMs);
  try {
    for await (const message of subscription.messages({ limit: count, signal: late.signal })) {
      messages.push(message);
      clearTimeout(timer);
      timer = setTimeout(() => late.abort(), timeoutMs);
    }
  } finally {
    clearTimeout(timer);
  }
  if (messages.length < count) {
    const texts = messages.map(({ text }) => text());
    throw new Error(`timed out after ${messages.length} of ${count} messages: ${JSON.stringify(texts)}`);
  }
  return messages;
}

/** Receives the next message and exits the loop, which leaves the message unacknowledged. */
export async function takeUnacked<T>(subscription: Subscription<T>): Promise<Message<T>> {
  for await (const message of subscription.messages({ forMs: timeoutMs })) {
    return message;
  }
  throw new Error("timed out waiting for a message");
}

/** Returns `count` distinct texts. */
export function numberedTexts(count: number, from = 0): string[] {
  return Array.from({ length: count }, (_, i) => `message ${from + i}`);
}

export function textsOf(messages: readonly Message<unknown>[]): string[] {
  return messages.map(({ text }) => text());
}
