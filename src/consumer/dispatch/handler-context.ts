import type { HandlerContext } from "../subscription.ts";
import { type AttemptView, attemptView, type InternalHandlerContext } from "./attempt-view.ts";
import type { InFlightMessage } from "./in-flight-message.ts";

/** Hides the attempt from an application that logs its context. */
class View implements AttemptView {
  readonly #attempt: InFlightMessage<unknown>;

  constructor(attempt: InFlightMessage<unknown>) {
    this.#attempt = attempt;
  }

  get signal(): AbortSignal {
    return this.#attempt.controller.signal;
  }

  isInterrupted(): boolean {
    return this.#attempt.isInterrupted();
  }

  signalForHandler(): AbortSignal {
    this.#attempt.isSignalRead = true;
    return this.signal;
  }
}

/** An own property, so that copies include it. All contexts share the getter, because one per object is slow in V8. */
const signalProperty: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [attemptView]: View }): AbortSignal {
    return this[attemptView].signalForHandler();
  },
};

/** Returns the second argument of a handler. */
export function createHandlerContext(
  attempt: InFlightMessage<unknown>,
  checkpoint: HandlerContext["checkpoint"],
): HandlerContext {
  const context: Omit<InternalHandlerContext, "signal"> = { checkpoint, [attemptView]: new View(attempt) };
  return Object.defineProperty(context, "signal", signalProperty) as HandlerContext;
}
