import type { DanubeContext } from "./context.ts";

/** The client's view of a handler's attempt. Unlike `context.signal`, using it does not count as the handler's read. */
interface Attempt {
  readonly signal: AbortSignal;
  /** Whether the handler has read its signal, which has aborted, so that its message will be redelivered. */
  isInterrupted(): boolean;
}

const attemptView = Symbol.for("@danube-messaging/client/attempt");

export function attemptOf(context: DanubeContext): Attempt {
  // A custom `Telemetry` may have replaced the client's context.
  return context.getArgByIndex(1)[attemptView] ?? { signal: context.signal, isInterrupted: () => false };
}
