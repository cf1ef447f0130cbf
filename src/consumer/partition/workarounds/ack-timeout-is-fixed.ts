import type { Workaround } from "./workaround.ts";

/**
 * Danube 0.16 and earlier lack ExtendVisibility and count a message as failed after 30 s. This workaround opens a new
 * stream, which restarts the timeout. It does not apply if ExtendVisibility gets no response: the subscription may be
 * blocked, and the session would give up its stream without getting a new one.
 */
export const ackTimeoutIsFixed: Workaround = {
  onTick: (session, isExpiring) => isExpiring && session.renew(),
};
