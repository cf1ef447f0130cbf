import { type ConnectOptions, DanubeError } from "@danube-messaging/client";
import { type EmbeddedBroker, openReader } from "@danube-messaging/client/testing";

/** Counts the messages that have arrived on a topic since observation began. */
export interface Arrivals {
  /** Returns how many times `text` arrived. If `isRequired` is true, waits for the first occurrence. */
  count(text: string, isRequired: boolean): Promise<number>;
  close(): void;
}

export function embeddedArrivals(broker: EmbeddedBroker, topic: string): Arrivals {
  return {
    count: async (text) => broker.messages(topic).filter((message) => message.text === text).length,
    close() {},
  };
}

const firstMs = 3_000;
const laterMs = 300;

/** Counts arrivals with a reader. If a topic move ends it, a new reader resumes the same subscription. */
export async function readArrivals(options: ConnectOptions, topic: string): Promise<Arrivals> {
  let reader = await openReader(options, topic);
  const texts: string[] = [];

  async function take(timeoutMs: number): Promise<boolean> {
    try {
      texts.push(...(await reader.take(1, timeoutMs)).map(({ text }) => text));
      return true;
    } catch (error) {
      if (!(error instanceof DanubeError)) {
        throw error;
      }
      return false;
    }
  }

  async function drain(text: string, isRequired: boolean): Promise<void> {
    while (await take(isRequired && !texts.includes(text) ? firstMs : laterMs)) {}
  }

  return {
    async count(text, isRequired) {
      await drain(text, isRequired);
      if (isRequired && !texts.includes(text)) {
        reader.close();
        reader = await openReader(options, topic);
        await drain(text, isRequired);
      }
      return texts.filter((candidate) => candidate === text).length;
    },
    close: () => reader.close(),
  };
}
