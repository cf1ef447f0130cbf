import type { Target } from "../cluster/connections/connection-pool.ts";
import type { Generation } from "../wire/generation.ts";
import type { Dialect } from "./dialect.ts";

/** Selects the protocol version for calls to brokers. */
export interface Protocol {
  /**
   * Runs `operation` against `target` with the assumed protocol version. If the broker does not understand that
   * version, detects the correct version and retries. `operation` may therefore run several times, but only the last
   * run can take effect. Set `identifiesVersion` to `false` for calls other than CreateProducer, because their success
   * does not identify the version.
   */
  withDialect<T>(
    target: Target,
    operation: (dialect: Dialect) => Promise<T>,
    signal: AbortSignal,
    options?: { identifiesVersion?: boolean },
  ): Promise<T>;
  /** The currently assumed protocol version. */
  generation(): Generation;
}
