import { expect } from "vitest";
import type { Danube, Subscription } from "../../../src/entries/main.ts";

export const warningsOf = (danube: Danube): string[] => danube.status().warnings.map(({ code }) => code);

/** Returns the text of the next `limit` messages, or of fewer if `forMs` expires first. */
export async function texts(subscription: Subscription, limit: number, forMs = 10_000): Promise<string[]> {
  const got: string[] = [];
  await subscription.run(({ text }) => got.push(text()), { limit, forMs });
  return got;
}

export const failure = (code: string, words: RegExp): object => ({ code, message: expect.stringMatching(words) });
export const denied = { code: 7, message: "no binding grants it", times: 1_000 };
