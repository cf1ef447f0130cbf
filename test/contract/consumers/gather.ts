import type { Message, Subscription } from "@danube-messaging/client";

/** What several consumers get side by side, each message acknowledged as soon as it is there. */
export interface Gathering {
  /** Reads this one, too, from now on. */
  add(subscription: Subscription): void;
  /** Waits until they have got `count` messages in all. */
  until(count: number): Promise<void>;
  /** The texts that each has got, in its order. */
  texts(): string[][];
}

/** The longest wait for the next message. A total would fail on a busy machine, where messages come slowly but steadily. */
const timeoutMs = 20_000;

export function gather(subscriptions: readonly Subscription[]): Gathering {
  const texts: string[][] = [];
  let failure: unknown;
  let changed = () => {};

  function add(subscription: Subscription): void {
    const own: string[] = [];
    texts.push(own);
    const handler = (message: Message) => {
      own.push(message.text());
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
          throw new Error(`${texts.flat().length} of ${count} messages came in time: ${JSON.stringify(texts)}`);
        }
      }
    },
    texts: () => texts,
  };
}

/** The next `count` messages, each acknowledged when the next one is asked for, and the last one, too. */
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
    throw new Error(`${messages.length} of ${count} messages came in time: ${JSON.stringify(texts)}`);
  }
  return messages;
}

/** The next message, which the loop is left with, so that it stays unacknowledged. */
export async function leave<T>(subscription: Subscription<T>): Promise<Message<T>> {
  for await (const message of subscription.messages({ forMs: timeoutMs })) {
    return message;
  }
  throw new Error("no message came in time");
}

/** `count` texts that differ. */
export function numbered(count: number, from = 0): string[] {
  return Array.from({ length: count }, (_, i) => `message ${from + i}`);
}

export function textsOf(messages: readonly Message<unknown>[]): string[] {
  return messages.map(({ text }) => text());
}
