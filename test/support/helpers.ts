import { expect } from "vitest";
import type { Danube, Subscription } from "../../src/entries/main.ts";

export const warningsOf = (danube: Danube): string[] => danube.status().warnings.map(({ code }) => code);

/** Returns the text of the next `limit` messages, or of fewer if `forMs` expires first. */
export async function texts(subscription: Subscription, limit: number, forMs = 10_000): Promise<string[]> {
  const received: string[] = [];
  await subscription.run(({ text }) => received.push(text()), { limit, forMs });
  return received;
}

export const failure = (code: string, pattern: RegExp): object => ({ code, message: expect.stringMatching(pattern) });
export const denied = { code: 7, message: "no binding grants it", times: 1_000 };
