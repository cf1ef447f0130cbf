import type { HandlerContext } from "../subscription.ts";

/**
 * Lets our own wrappers of a handler watch its attempt. They must not read `context.signal`, because that marks the
 * handler as one that may return early.
 */
export interface AttemptView {
  readonly signal: AbortSignal;
  /** See `InFlightMessage.isInterrupted`. */
  isInterrupted(): boolean;
}

/** The context's key for its {@link AttemptView}. Registered, because the NestJS transport is a separate package. */
export const attemptView: unique symbol = Symbol.for("@danube-messaging/client/attempt");

export interface InternalHandlerContext extends HandlerContext {
  /** Absent if the application's wrapper has replaced the context. */
  readonly [attemptView]?: AttemptView;
}
