import { now } from "../../../lib/time.ts";
import type { Rule } from "./rule.ts";

const keptMs = 2_000;

/**
 * Danube 0.17 and earlier deliver no more messages to a key-shared consumer that was disconnected for 3 s. The consumer
 * therefore rejoins under a new name, which is unique to the process. After a shorter disconnection, the consumer must
 * keep its name, or its in-flight messages are lost.
 */
export class KeySharedNameExpires implements Rule {
  #suffix = "";
  #expiresAt = Number.NEGATIVE_INFINITY;

  name(given: string): string {
    if (now() > this.#expiresAt) {
      this.#suffix = crypto.randomUUID().slice(0, 8);
      // Keep the name until a stream has opened with it.
      this.#expiresAt = Number.POSITIVE_INFINITY;
    }
    return `${given}-${this.#suffix}`;
  }

  onOpen(): void {
    this.onAlive(now());
  }

  onAlive(at: number): void {
    this.#expiresAt = at + keptMs;
  }
}
