import type { Rule } from "./rule.ts";

/**
 * Danube 0.16 and earlier lack ExtendVisibility and count a message as failed after 30 s. This workaround opens a new
 * stream, which restarts the timeout. It also applies when a newer broker does not respond to ExtendVisibility.
 */
export const ackTimeoutIsFixed: Rule = {
  onTick: (session, isExpiring) => isExpiring && session.renew(),
};
