import type { Target } from "../cluster/connection-pool.ts";
import type { Generation } from "../wire/generation.ts";
import type { Dialect } from "./dialect.ts";

/** The language between a client and its brokers, which is that of one generation or another. */
export interface Protocol {
  /**
   * Does `work` with the broker at `target` in the dialect that the cluster is believed to speak. Where the broker turns
   * out not to understand it, finds out which it does, and does `work` in that one: `work` may be done several times, of which at
   * most the last came through. Where it is no CreateProducer, its success proves nothing for others.
   */
  speak<T>(
    target: Target,
    work: (dialect: Dialect) => Promise<T>,
    signal: AbortSignal,
    options?: { proves?: boolean },
  ): Promise<T>;
  /** The generation that the cluster is believed to be of. */
  generation(): Generation;
}
